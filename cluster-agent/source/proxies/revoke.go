package proxies

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/run"
)

const (
	// revocationKept is the time for which a revocation stays in the published list, from which an agent that was restored from a backup takes it back. It
	// is the age up to which a backup connects without a new token.
	revocationKept = model.AgentTTL + model.AgentGrace
	// maxRevocations bounds the entries of that list, active or not.
	maxRevocations = 30_000
)

// Revoke ends a workload token, or the enrolments of workloads, whose certificates are then published as revoked. The revocation is on disk when it returns.
// Errors are *model.QueryError, or the disk's.
func (s *Site) Revoke(r model.RevokeRequest) (model.Revoked, error) {
	out, err := s.revoke(r)
	if err != nil || r.DryRun {
		return out, err
	}
	if out.Changed {
		s.cfg.Logger.Warn("revoked by an operator", "token", out.Token, "workloads", out.Workloads, "actor", r.Actor.Name, "request_id", r.Actor.RequestID)
	}
	if err := s.saveAll(); err != nil {
		return out, fmt.Errorf("the revocation is in effect but not yet saved to disk: %w", err)
	}
	return out, nil
}

func (s *Site) revoke(r model.RevokeRequest) (model.Revoked, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ending, err := s.toRevoke(r)
	if err != nil {
		return model.Revoked{}, err
	}
	now := s.cfg.Clock.Now()
	next, at := s.editableRevocations(), s.nextRevocationTime(now)
	out := model.Revoked{Cluster: s.cfg.Cluster, Token: r.Token, Workloads: []string{}, DryRun: r.DryRun, Warnings: s.gaps(r, ending, now)}
	for _, e := range ending {
		entry := model.RevokedWorkload{Workload: e.Workload, Namespace: e.Namespace, ServiceAccount: e.ServiceAccount, Generation: e.Generation, At: at}
		next.Workloads, out.Workloads = append(next.Workloads, s.covering(entry, e, now)), append(out.Workloads, e.Workload)
	}
	if out.Changed = len(ending) > 0; r.Token != "" && !s.tokens[r.Token].Revoked {
		next.Tokens, out.Changed = append(next.Tokens, model.RevokedToken{ID: r.Token, At: at}), true
	}
	if err := next.CheckLimits(); err != nil || len(next.Workloads)+len(next.Tokens) > maxRevocations {
		return model.Revoked{}, refuse(model.QueryConflict, "%v: deny the service account with an AuthorizationPolicy, or remove the site with 'hanse leave %s'",
			cmp.Or(err, fmt.Errorf("the site holds %d revocations, which is the limit", maxRevocations)), s.cfg.Cluster)
	}
	if out.Changed && !r.DryRun {
		err = s.enforce(next, true)
	}
	out.Number = s.revoked.Number
	return out, err
}

// toRevoke returns the enrolments that a request ends, sorted by name; s.mu is held.
func (s *Site) toRevoke(r model.RevokeRequest) ([]enrolment, error) {
	switch {
	case r.Cluster != "" && r.Cluster != s.cfg.Cluster:
		return nil, refuse(model.QueryInvalid, "this is the agent of cluster %s, not of %.63s", s.cfg.Cluster, r.Cluster)
	case (r.Workload == "") == (r.Token == ""):
		return nil, refuse(model.QueryInvalid, "specify either a workload or a token")
	case r.Token != "" && s.tokens[r.Token] == nil:
		return nil, refuse(model.QueryNotFound, "there is no workload token %.80q at this site", r.Token)
	}
	var out []enrolment
	for _, name := range slices.Sorted(maps.Keys(s.enrolments)) {
		if e := s.enrolments[name]; name == r.Workload || r.Enrolled && r.Token != "" && e.TokenID == r.Token {
			out = append(out, e)
		}
	}
	before := slices.ContainsFunc(s.revoked.Workloads, func(w model.RevokedWorkload) bool { return w.Workload == r.Workload })
	if r.Workload != "" && len(out) == 0 && !before {
		return nil, refuse(model.QueryNotFound, "no workload %.80q is enrolled at this site: see 'hanse workload list'", r.Workload)
	}
	return out, nil
}

// gaps tells an operator what a revocation leaves open; s.mu is held.
func (s *Site) gaps(r model.RevokeRequest, ending []enrolment, now time.Time) (out []string) {
	var unlisted []string
	var until time.Time
	for _, e := range ending {
		if e.UnlistedUntil.After(now) {
			unlisted, until = append(unlisted, e.Workload), later(until, e.UnlistedUntil)
		}
		if t := s.tokens[e.TokenID]; r.Token == "" && t != nil && t.usable(Use{}, now) == nil {
			out = append(out, fmt.Sprintf("its token can enroll %d more workloads under other names: if the machine was compromised, run 'hanse token revoke %s'",
				t.Uses-len(t.UsedBy), t.ID))
		}
	}
	if len(unlisted) > 0 {
		out = append(out, fmt.Sprintf("%s may hold certificates from before this agent was upgraded or restored, whose serial numbers it does not know: "+
			"HTTP requests with them are denied, but other connections are accepted until %s", model.Few(unlisted, 5), until.UTC().Format(time.RFC3339)))
	}
	if r.Token != "" && !r.Enrolled && len(s.tokens[r.Token].UsedBy) > 0 {
		out = append(out, fmt.Sprintf("the workloads that it has enrolled keep their certificates: to revoke them, run 'hanse workload revoke --token %s'", r.Token))
	}
	return out
}

// covering returns an entry that also covers the keys and certificates of an enrolment.
func (s *Site) covering(w model.RevokedWorkload, e enrolment, now time.Time) model.RevokedWorkload {
	// An agent that was restored may not know of the newest certificate. Peers' clocks may be behind.
	w.Until = later(w.Until, later(e.lastExpiry(), now.Add(s.cfg.SVIDTTL)).Add(model.CertificateSkew).Truncate(time.Millisecond).UTC())
	for _, c := range e.unexpired(now) {
		w.Serials = including(w.Serials, c.Serial)
	}
	w.Permanent = w.Permanent || e.Rule != ""
	w.KeyHashes = including(w.KeyHashes, e.KeyHash, e.PreviousKeyHash)
	if e.Pod != nil && w.PodUID == "" {
		w.PodUID = e.Pod.UID
	}
	return w
}

// including returns a list with the values that it lacks. It does not change the list that it is given.
func including(list [][]byte, values ...[]byte) [][]byte {
	for _, v := range values {
		if len(v) > 0 && !contains(list, v) {
			list = append(slices.Clip(list), v)
		}
	}
	return list
}

func contains(list [][]byte, v []byte) bool {
	return slices.ContainsFunc(list, func(one []byte) bool { return bytes.Equal(one, v) })
}

// editableRevocations returns a copy of the list, which is shared; s.mu is held.
func (s *Site) editableRevocations() model.Revocations {
	next := s.revoked
	next.Workloads, next.Tokens = slices.Clone(next.Workloads), slices.Clone(next.Tokens)
	return next
}

// nextRevocationTime returns the present, or a time after the last revocation if the clock was set back; s.mu is held.
func (s *Site) nextRevocationTime(now time.Time) time.Time {
	return time.UnixMilli(max(now.UnixMilli(), int64(s.revoked.Number)+1)).UTC()
}

// enforce ends the tokens and enrolments that a list names, and makes it the site's list; s.mu is held. The list gets a new number and signature if it is
// changed, or if an enrolment adds to it.
func (s *Site) enforce(next model.Revocations, changed bool) error {
	now := s.cfg.Clock.Now()
	for _, revoked := range next.Tokens {
		if t := s.tokens[revoked.ID]; t != nil && !t.Revoked {
			ended := *t
			ended.Revoked, s.tokens[t.ID] = true, &ended
			s.versions.tokens++
		}
	}
	for i, w := range next.Workloads {
		if e, enrolled := s.enrolments[w.Workload]; enrolled && e.Generation == w.Generation {
			next.Workloads[i], changed = s.covering(w, e, now), true
			s.expel(w.Workload)
		}
	}
	if !changed {
		return nil
	}
	signatures, err := s.cfg.Signer.SignCRL(next.Serials())
	// Without a signature the list still keeps its workloads from enrolling here.
	next.Number, next.Signatures = max(uint64(s.nextRevocationTime(now).UnixMilli()), next.Number+1), signatures
	s.revoked = next
	s.versions.revoked++
	run.Signal(s.changed)
	run.Signal(s.unsaved)
	return err
}

// expel ends a workload's enrolment, its registration and its stream; s.mu is held.
func (s *Site) expel(id string) {
	delete(s.enrolments, id)
	delete(s.lost, id)
	delete(s.refused, id)
	delete(s.copied, id)
	s.versions.enrolments++
	s.versions.lost++
	s.versions.declared++
	s.unbind(id)
	if e, registered := s.entries[id]; registered {
		if e.stream != nil {
			e.stream.stop(revokedError(id))
		}
		s.remove(id)
	}
}

func revokedError(id string) error {
	return status.Errorf(codes.PermissionDenied, "workload %q was revoked by an operator: restart its proxy with a workload token that was created after the revocation, or replace its pod", id)
}

// Recall takes back the revocations that the site has published before, as a node holds them. It adds something only after the agent was restored from a backup.
func (s *Site) Recall(published model.Revocations) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if published.Number == s.revoked.Number {
		return nil
	}
	next := united(s.editableRevocations(), published)
	next, _, _ = aged(next, s.cfg.Clock.Now())
	added := len(next.Workloads) > len(s.revoked.Workloads) || len(next.Tokens) > len(s.revoked.Tokens)
	if added {
		s.cfg.Logger.Warn("the federation holds revocations of this site that its data directory lacks; they are in force again",
			"workloads", len(next.Workloads)-len(s.revoked.Workloads), "tokens", len(next.Tokens)-len(s.revoked.Tokens))
	}
	return s.enforce(next, added || published.Number > s.revoked.Number)
}

// united adds to a list what another one has.
func united(list, other model.Revocations) model.Revocations {
	type name struct {
		workload   string
		generation uint64
	}
	workloads, tokens := map[name]int{}, map[string]bool{}
	for i, w := range list.Workloads {
		workloads[name{w.Workload, w.Generation}] = i
	}
	for _, w := range other.Workloads {
		if i, known := workloads[name{w.Workload, w.Generation}]; known {
			held := &list.Workloads[i]
			held.Until, held.Serials = later(held.Until, w.Until), including(held.Serials, w.Serials...)
		} else {
			list.Workloads = append(list.Workloads, w)
		}
	}
	for _, t := range list.Tokens {
		tokens[t.ID] = true
	}
	for _, t := range other.Tokens {
		if !tokens[t.ID] {
			list.Tokens = append(list.Tokens, t)
		}
	}
	list.Number = max(list.Number, other.Number)
	return list
}

// aged returns a list without expired certificates and old entries, whether that differs, and when it next would.
func aged(list model.Revocations, now time.Time) (next model.Revocations, changed bool, due time.Time) {
	passed := func(t time.Time) bool {
		if t.After(now) {
			due = clock.Sooner(due, t)
			return false
		}
		changed = true
		return true
	}
	next = model.Revocations{Number: list.Number, Signatures: list.Signatures}
	for _, w := range list.Workloads {
		if w.Active() && passed(w.Until) {
			w.Until, w.Serials = time.Time{}, nil
		}
		if w.Active() || w.Permanent || !passed(w.At.Add(revocationKept)) {
			next.Workloads = append(next.Workloads, w)
		}
	}
	for _, t := range list.Tokens {
		if !passed(t.At.Add(revocationKept)) {
			next.Tokens = append(next.Tokens, t)
		}
	}
	return next, changed, due
}

// ageRevocations applies aged to the site's list and returns when to do so again; s.mu is held.
func (s *Site) ageRevocations(now time.Time) time.Time {
	next, changed, due := aged(s.revoked, now)
	if changed {
		if err := s.enforce(next, true); err != nil {
			s.cfg.Logger.Error("the list of revocations is not signed", "error", err)
		}
	}
	return due
}

// ActiveRevocations returns the number of revoked workloads whose certificates peers must still reject.
func (s *Site) ActiveRevocations() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.revoked.Workloads {
		if w.Active() {
			n++
		}
	}
	return n
}

// IsRevoked reports whether the certificates of a workload's generation are revoked.
func (s *Site) IsRevoked(id string, generation uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isRevoked(id, generation)
}

func (s *Site) isRevoked(id string, generation uint64) bool {
	return slices.ContainsFunc(s.revoked.Workloads, func(w model.RevokedWorkload) bool { return w.Workload == id && w.Generation == generation })
}

// mayReturn returns an error, as a status, if an enrolment would undo a revocation: by the revoked pod or key, or under the revoked name with a token from
// before. s.mu is held.
func (s *Site) mayReturn(e enrolment, tokenCreated time.Time) error {
	for _, w := range s.revoked.Workloads {
		switch {
		case e.Pod != nil && e.Pod.UID == w.PodUID, e.Pod == nil && w.Workload == e.Workload && tokenCreated.Before(w.At):
			return revokedError(e.Workload)
		case contains(w.KeyHashes, e.KeyHash):
			return status.Errorf(codes.PermissionDenied, "the key of workload %q was revoked by an operator: remove key*.pem from the proxy's --data-dir", e.Workload)
		}
	}
	return nil
}
