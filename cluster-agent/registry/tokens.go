package registry

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// Mint makes a workload token and returns its id and its secret, which is kept only as a hash. It needs no federation.
func (s *Site) Mint(spec TokenSpec) (id, secret string, err error) {
	spec = spec.withDefaults()
	if err := spec.validate(); err != nil {
		return "", "", fmt.Errorf("create a workload token: %w", err)
	}
	token, secret := newToken(spec, s.cfg.Clock.Now())
	if err := s.addToken(&token, maxTokens); err != nil {
		return "", "", fmt.Errorf("create a workload token: %w", err)
	}
	if err = s.saveTokens(); err == nil {
		err = s.replica().Commit()
	}
	if err != nil {
		s.mu.Lock()
		delete(s.tokens, token.ID)
		s.mu.Unlock()
		return "", "", fmt.Errorf("create a workload token: %w", err)
	}
	return token.ID, secret, nil
}

// addToken adds a token while the site has fewer than limit. One that the site has already stays as it is.
func (s *Site) addToken(t *storedToken, limit int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.cfg.Clock.Now()
	for id, old := range s.tokens {
		if old.forgotten(now) {
			delete(s.tokens, id)
		}
	}
	if s.tokens[t.ID] != nil {
		return nil
	}
	if len(s.tokens) >= limit {
		return fmt.Errorf("the agent holds %d tokens, which is the limit: use tokens that allow multiple uses", limit)
	}
	s.tokens[t.ID] = t
	s.versions.tokens++
	return nil
}

// Tokens lists the site's tokens, newest first.
func (s *Site) Tokens() []Token {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]Token, 0, len(s.tokens))
	for _, t := range s.tokens {
		all = append(all, t.Token)
	}
	slices.SortFunc(all, func(a, b Token) int { return cmp.Or(b.CreatedAt.Compare(a.CreatedAt), cmp.Compare(a.ID, b.ID)) })
	return all
}

// maxListed is the largest number of tokens in an answer to a node, which has a limited size.
const maxListed = 1000

// ListTokens returns the site's tokens for operators, newest first.
func (s *Site) ListTokens(q model.WorkloadTokensRequest) model.WorkloadTokens {
	out := model.WorkloadTokens{Items: []model.WorkloadToken{}}
	for _, t := range s.Tokens() {
		if q.ID == "" || q.ID == t.ID {
			out.Items = append(out.Items, s.describeToken(t))
		}
	}
	return out
}

func (s *Site) describeToken(t Token) model.WorkloadToken {
	return model.WorkloadToken{
		Cluster: s.cfg.Cluster, ID: t.ID, Namespace: t.Namespace, ServiceAccount: t.ServiceAccount,
		Services: t.Services, Gateway: t.Gateway,
		Uses: t.Uses, Used: len(t.UsedBy), CreatedAt: t.CreatedAt, ExpiresAt: t.ExpiresAt, Revoked: t.Revoked,
	}
}

// ListNewestTokens is ListTokens within the size of an answer to a node.
func (s *Site) ListNewestTokens(q model.WorkloadTokensRequest) model.WorkloadTokens {
	out := s.ListTokens(q)
	if more := len(out.Items) - maxListed; more > 0 {
		out.Items = out.Items[:maxListed]
		out.Warnings = []string{fmt.Sprintf("cluster %s has %d older tokens: list them with --data-dir where its agent runs", s.cfg.Cluster, more)}
	}
	return out
}

// unbind makes the uses that a workload spent useless, without giving them back; s.mu is held.
func (s *Site) unbind(workloadID string) {
	for id, t := range s.tokens {
		if !slices.ContainsFunc(t.UsedBy, func(u Use) bool { return u.Workload == workloadID }) {
			continue
		}
		unbound := *t
		unbound.UsedBy = slices.Clone(t.UsedBy)
		for i, u := range unbound.UsedBy {
			if u.Workload == workloadID {
				unbound.UsedBy[i].KeyHash = nil
			}
		}
		s.tokens[id] = &unbound
		s.versions.tokens++
	}
}
