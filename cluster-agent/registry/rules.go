package registry

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fetch"
	"github.com/hanse-mesh/hanse/trust/oidc"
	"github.com/hanse-mesh/hanse/trust/proof"
)

// MachineConfig holds the settings for EnrolmentRules.
type MachineConfig struct {
	// Rules returns those of all clusters; known is false until the agent has the federation's state.
	Rules func() (rules []policy.EnrolmentRule, known bool)
	// Namespaces are those in which rules count; AnyNamespace is all.
	Namespaces []string
}

// ruleBook holds the site's EnrolmentRules and their outcomes. Site.mu guards its maps.
type ruleBook struct {
	// loading keeps an older list of rules from replacing a newer one.
	loading sync.Mutex
	keys    *oidc.Checker
	crls    *proof.CRLs
	// byName is nil while the rules are unknown.
	byName      map[string]policy.EnrolmentRuleSpec
	keyFailures map[string]error
	// crlFailures has the reason why the last certificate of a rule was not checked against a current CRL.
	crlFailures map[string]error
	counts      map[string]uint64
	// refused has the last refusal for each rule and result. Unknown rules share the empty name, so that strangers cannot fill it.
	refused map[[2]string]refusal
}

// crlTimeout limits the time that a machine waits for one CRL.
const crlTimeout = 2 * time.Second

func newRuleBook(cfg Config) ruleBook {
	fetchCRL := func(ctx context.Context, url string) ([]byte, error) { return fetch.CRL(ctx, url, crlTimeout) }
	return ruleBook{
		keys:        oidc.New(oidc.Config{Clock: cfg.Clock, Logger: cfg.Logger}),
		crls:        &proof.CRLs{Fetch: fetchCRL},
		crlFailures: map[string]error{},
		counts:      map[string]uint64{},
		refused:     map[[2]string]refusal{},
	}
}

// FollowRules keeps the rules and their issuers' keys current until ctx ends.
func (s *Site) FollowRules(ctx context.Context) error {
	for {
		s.loadRules(ctx)
		if err := clock.Sleep(ctx, s.cfg.Clock, time.Second); err != nil {
			return err
		}
	}
}

func (s *Site) loadRules(ctx context.Context) {
	if s.cfg.Machines.Rules == nil {
		return
	}
	s.rules.loading.Lock()
	defer s.rules.loading.Unlock()
	list, known := s.cfg.Machines.Rules()
	if !known {
		return
	}
	rules, issuers := map[string]policy.EnrolmentRuleSpec{}, map[string]policy.EnrolmentJWT{}
	for _, r := range list {
		if r.Spec.Cluster != string(s.cfg.Cluster) {
			continue
		}
		if rules[r.Name] = r.Spec; r.Spec.JWT != nil && s.opened(r.Spec.Namespace) {
			issuers[r.Name] = *r.Spec.JWT
		}
	}
	failures := s.rules.keys.FollowRules(ctx, issuers)
	s.mu.Lock()
	defer s.mu.Unlock()
	same := maps.EqualFunc(rules, s.rules.byName, func(a, b policy.EnrolmentRuleSpec) bool {
		return a.Namespace == b.Namespace && a.ServiceAccount == b.ServiceAccount && slices.Equal(a.Services, b.Services)
	})
	if s.rules.byName, s.rules.keyFailures = rules, failures; !same {
		s.applyServices()
	}
}

// applyServices gives enrolled machines the services that their rule now allows, and ends registrations of others; s.mu is held.
func (s *Site) applyServices() {
	for id, e := range s.enrolments {
		if e.Rule == "" || s.mayRenew(e) != nil {
			continue
		}
		e.Services = s.rules.byName[e.Rule].Services
		if e.Credentials == nil {
			// An enrolment of format 3 has none.
			e.Credentials = [][]byte{proof.Credential(s.rules.byName[e.Rule], id)}
		}
		s.enrolments[id] = e
		s.versions.enrolments++
		if s.attached(id) {
			if err := e.admits(s.entries[id].workload); err != nil {
				s.entries[id].stream.stop(err)
				s.remove(id)
			}
		}
	}
}

func (s *Site) opened(namespace string) bool {
	return slices.Contains(s.cfg.Machines.Namespaces, namespace) || slices.Contains(s.cfg.Machines.Namespaces, AnyNamespace)
}

// rule returns a rule that counts here, or a status; s.mu is held.
func (s *Site) rule(name string) (policy.EnrolmentRuleSpec, error) {
	r, ok := s.rules.byName[name]
	switch {
	case s.rules.byName == nil:
		return r, status.Error(codes.Unavailable, "the agent has not received the federation's EnrolmentRules yet")
	case !ok:
		return r, status.Errorf(codes.FailedPrecondition, "cluster %s has no EnrolmentRule %.63q", s.cfg.Cluster, name)
	case s.cfg.Pods != nil:
		return r, status.Errorf(codes.FailedPrecondition,
			"cluster %s is a Kubernetes cluster, but EnrolmentRules apply only to VM clusters", s.cfg.Cluster)
	case !s.opened(r.Namespace):
		return r, status.Errorf(codes.FailedPrecondition, "the agent of cluster %s does not list namespace %s in --enrolment-namespaces", s.cfg.Cluster, r.Namespace)
	}
	return r, nil
}

// mayRenew returns an error, as a status, if the federation may no longer grant a machine's identity; s.mu is held. Its
// certificate stays valid, so a mistake in a rule or a flag can be corrected before a request fails.
func (s *Site) mayRenew(e enrolment) error {
	if e.Ordered && !s.opened(e.Namespace) {
		return status.Errorf(codes.FailedPrecondition, "the agent of cluster %s does not list namespace %s in "+
			"--enrolment-namespaces, which tokens from the API require", s.cfg.Cluster, e.Namespace)
	}
	if e.Rule == "" || s.rules.byName == nil {
		return nil
	}
	r, err := s.rule(e.Rule)
	if err == nil && (r.Namespace != e.Namespace || r.ServiceAccount != e.ServiceAccount) {
		return status.Errorf(codes.FailedPrecondition, "EnrolmentRule %s no longer grants %s/%s", e.Rule, e.Namespace, e.ServiceAccount)
	}
	return err
}

func (s *Site) ruleProblem(code model.ProblemCode, rule, text string) model.SiteProblem {
	if rule == "" {
		return model.SiteProblem{Code: code, Subject: model.ClusterSubject(s.cfg.Cluster), Text: text}
	}
	return model.SiteProblem{Code: code, Subject: model.PolicySubject(string(policy.KindEnrolmentRule), rule), Text: text}
}

// ruleProblems returns the rules without effect, the recent refusals, and the machines that cannot renew; s.mu is held.
func (s *Site) ruleProblems(now time.Time) []model.SiteProblem {
	out := s.renewalProblems()
	for name := range s.rules.byName {
		if _, err := s.rule(name); err != nil {
			out = append(out, s.ruleProblem(model.ProblemPolicyIneffective, name, "admits no machine: "+status.Convert(err).Message()))
		}
		if err := s.rules.crlFailures[name]; err != nil && s.rules.byName[name].Certificate != nil {
			message := text("may admit revoked certificates: " + err.Error())
			out = append(out, s.ruleProblem(model.ProblemPolicyIneffective, name, message))
		}
	}
	for name, err := range s.rules.keyFailures {
		out = append(out, s.ruleProblem(model.ProblemEnrolment, name, text("the issuer's keys cannot be fetched: "+err.Error())))
	}
	maps.DeleteFunc(s.rules.refused, func(_ [2]string, r refusal) bool { return now.Sub(r.at) >= refusalTTL })
	for key, r := range s.rules.refused {
		out = append(out, s.ruleProblem(model.ProblemEnrolment, key[0], r.reason))
	}
	return out
}

func (s *Site) renewalProblems() (out []model.SiteProblem) {
	stranded := map[[2]string][]time.Time{}
	for id := range s.entries {
		e := s.enrolments[id]
		if err := s.mayRenew(e); err != nil {
			key := [2]string{e.Rule, status.Convert(err).Message()}
			stranded[key] = append(stranded[key], e.CertificateExpiry)
		}
	}
	for key, ends := range stranded {
		out = append(out, s.ruleProblem(model.ProblemEnrolment, key[0], fmt.Sprintf("%d of its machines cannot renew, and the first certificate expires at %s: %s",
			len(ends), slices.MinFunc(ends, time.Time.Compare).UTC().Format(time.RFC3339), key[1])))
	}
	return out
}
