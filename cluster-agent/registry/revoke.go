package registry

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/run"
)

// maxRevocations bounds the entries of the published list, active or not.
const maxRevocations = 30_000

// Revoke ends a workload token, or the enrolments of workloads, whose certificates are then published as revoked. The revocation is on disk when it returns.
// Errors are *model.QueryError, or the disk's.
func (s *Site) Revoke(r model.RevokeRequest) (model.Revoked, error) {
	if err := s.cfg.Outdated(); err != nil {
		return model.Revoked{}, refuse(model.QueryConflict, "nothing is revoked: %v", err)
	}
	out, err := s.revoke(r)
	// A node stops after a dry run without a change. That may repeat a revocation which is only in memory.
	if err != nil || r.DryRun && out.Changed {
		return out, err
	}
	if out.Changed {
		s.cfg.Logger.Warn("revoked by an operator", "token", out.Token, "workloads", out.Workloads, "actor", r.Actor.Name, "request_id", r.Actor.RequestID)
	}
	if err := s.saveAll(); err != nil {
		return out, fmt.Errorf("the revocation is in effect but not yet saved to disk: %w", err)
	}
	return out, s.commitChange()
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
	for _, e := range ending {
		next.Workloads = append(next.Workloads, model.RevokedWorkload{Workload: e.Workload, Generation: e.Generation, At: at})
	}
	next.Workloads, ending = s.extend(next.Workloads, append(s.revocable(), ending...), at)
	out := model.Revoked{Cluster: s.cfg.Cluster, Token: r.Token, Workloads: []string{}, DryRun: r.DryRun, Warnings: s.gaps(r, ending, now)}
	s.addUnlisted(&out, r, ending, now)
	for _, e := range ending {
		out.Workloads = append(out.Workloads, e.Workload)
	}
	if out.Changed = len(ending) > 0; r.Token != "" && !s.tokens[r.Token].Revoked {
		next.Tokens, out.Changed = append(next.Tokens, model.RevokedToken{ID: r.Token, At: at}), true
	}
	if err := next.CheckLimits(); err != nil || len(next.Workloads)+len(next.Tokens) > maxRevocations {
		return model.Revoked{}, refuse(model.QueryConflict,
			"%v: deny the service account with an AuthorizationPolicy, or remove the cluster with 'hanse leave %s'",
			cmp.Or(err, fmt.Errorf("the agent holds %d revocations, which is the limit", maxRevocations)),
			s.cfg.Cluster)
	}
	if out.Changed && !r.DryRun {
		s.unlisted = withUnlisted(s.unlisted, ending, now)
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
		return nil, refuse(model.QueryNotFound, "there is no workload token %.80q in this cluster", r.Token)
	}
	out := distinct(slices.DeleteFunc(s.revocable(), func(e enrolment) bool {
		return e.Workload != r.Workload && (!r.Enrolled || r.Token == "" || e.TokenID != r.Token)
	}))
	switch {
	case len(out) > 0 || r.Workload == "":
	case r.Force && model.ValidateLabel("workload", r.Workload) == nil:
		e := s.succeed(s.unrecorded(r.Workload, ""))
		e.UnlistedUntil = s.cfg.Clock.Now().Add(s.cfg.SVIDTTL)
		out = append(out, e)
	case !slices.ContainsFunc(s.revoked.Workloads, func(w model.RevokedWorkload) bool { return w.Workload == r.Workload }):
		return nil, refuse(model.QueryNotFound, "no workload %.80q is enrolled in this cluster: "+
			"see 'hanse workload list', or pass --force if it enrolled after the "+
			"backup from which the agent was restored", r.Workload)
	}
	return out, nil
}

// distinct sorts enrolments by name, and keeps the first of each subject.
func distinct(list []enrolment) []enrolment {
	slices.SortStableFunc(list, func(a, b enrolment) int {
		return cmp.Or(cmp.Compare(a.Workload, b.Workload), cmp.Compare(a.Generation, b.Generation))
	})
	return slices.CompactFunc(list, func(a, b enrolment) bool { return a.subject() == b.subject() })
}

// extend makes a list cover the workloads that have a subject, key or credential in it, and returns them. New entries get the time at.
func (s *Site) extend(list []model.RevokedWorkload, rest []enrolment, at time.Time) (_ []model.RevokedWorkload, ended []enrolment) {
	index, revoked, groups := map[subject]int{}, hashes{}, groupCredentials(rest)
	for i, w := range list {
		index[subject{w.Workload, w.Generation}] = i
		revoked.add(w.KeyHashes)
	}
	for before := -1; before < len(ended); {
		before = len(ended)
		rest = slices.DeleteFunc(rest, func(e enrolment) bool {
			i, listed := index[e.subject()]
			if !listed && !slices.ContainsFunc(e.proven(), revoked.has) {
				return false
			}
			if !listed {
				i, index[e.subject()] = len(list), len(list)
				list = append(list, model.RevokedWorkload{Workload: e.Workload, Generation: e.Generation, At: at})
			}
			list[i], ended = s.covering(list[i], e, groups), append(ended, e)
			revoked.add(list[i].KeyHashes)
			return true
		})
	}
	return list, distinct(ended)
}

// gaps tells an operator what a revocation leaves open; s.mu is held.
func (s *Site) gaps(r model.RevokeRequest, ending []enrolment, now time.Time) (out []string) {
	for _, e := range ending {
		if t := s.tokens[e.TokenID]; r.Token == "" && t != nil && t.usable(Use{}, now) == nil {
			out = append(out, fmt.Sprintf("its token can enroll %d more workloads under other names: if the machine was compromised, run 'hanse token revoke %s'",
				t.Uses-len(t.UsedBy), t.ID))
		}
	}
	if r.Token != "" && !r.Enrolled && len(s.tokens[r.Token].UsedBy) > 0 {
		out = append(out, fmt.Sprintf("the workloads that it has enrolled keep their certificates: to revoke them, run 'hanse workload revoke --token %s'", r.Token))
	}
	return out
}

// unlistedWorkload is a revoked workload that may hold certificates whose serial numbers the agent does not know. It
// outlasts the enrolment, so that a repeated revocation is not reported as complete.
type unlistedWorkload struct {
	Workload string    `json:"workload"`
	TokenID  string    `json:"tokenId,omitempty"`
	Until    time.Time `json:"until"`
}

// withUnlisted returns those of a list and of some enrolments whose unknown certificates may be valid at a time.
func withUnlisted(list []unlistedWorkload, ending []enrolment, now time.Time) []unlistedWorkload {
	list = slices.Clone(list)
	for _, e := range ending {
		list = append(list, unlistedWorkload{Workload: e.Workload, TokenID: e.TokenID, Until: e.UnlistedUntil})
	}
	return slices.DeleteFunc(list, func(w unlistedWorkload) bool { return !w.Until.After(now) })
}

// addUnlisted reports the site as pending if a revocation cannot list all certificates of a workload; s.mu is held.
func (s *Site) addUnlisted(out *model.Revoked, r model.RevokeRequest, ending []enrolment, now time.Time) {
	earlier := slices.DeleteFunc(slices.Clone(s.unlisted), func(w unlistedWorkload) bool {
		return w.Workload != r.Workload && (!r.Enrolled || w.TokenID != r.Token)
	})
	var names []string
	var until time.Time
	for _, w := range withUnlisted(earlier, ending, now) {
		names = append(names, w.Workload)
		until = clock.Later(until, w.Until)
	}
	if len(names) == 0 {
		return
	}
	slices.Sort(names)
	out.Pending = append(out.Pending, string(s.cfg.Cluster))
	out.Warnings = append(out.Warnings, fmt.Sprintf("%s may hold certificates from before this agent was upgraded or "+
		"restored, whose serial numbers it does not know: HTTP requests with them are denied, but all clusters "+
		"accept other connections until %s", model.Few(slices.Compact(names), 5), until.UTC().Format(time.RFC3339)))
}

// covering returns an entry that also covers the keys, credentials and certificates of an enrolment, except the credentials of groups.
func (s *Site) covering(w model.RevokedWorkload, e enrolment, groups hashes) model.RevokedWorkload {
	now, first := s.cfg.Clock.Now(), w.Namespace == ""
	if first || w.Namespace == unknownIdentity {
		w.Namespace, w.ServiceAccount = e.Namespace, e.ServiceAccount
	}
	// An agent that was restored may not know of the newest certificate. Peers' clocks may be behind.
	w.Until = clock.Later(w.Until, clock.Later(e.lastExpiry(), now.Add(s.cfg.SVIDTTL)).Add(model.CertificateSkew).Truncate(time.Millisecond).UTC())
	for _, c := range e.unexpired(now) {
		w.Serials = including(w.Serials, c.Serial)
	}
	w.Permanent = w.Permanent || e.Rule != "" || first && !e.recorded() && s.cfg.Pods == nil
	w.KeyHashes = including(w.KeyHashes, slices.DeleteFunc(e.proven(), groups.has)...)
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
	var ended []enrolment
	next.Workloads, ended = s.extend(next.Workloads, s.revocable(), s.nextRevocationTime(now))
	for _, e := range ended {
		changed = true
		delete(s.unenrolled, e.subject())
		s.versions.unenrolled++
		if held, enrolled := s.enrolments[e.Workload]; !enrolled || held.Generation == e.Generation {
			s.expel(e.Workload)
		}
	}
	if !changed {
		return nil
	}
	signatures, err := s.cfg.Signer.SignCRL(next.Serials())
	s.cfg.Problems.ReportAs("revocations", "the list of revocations is not signed", err)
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
	s.forgetLost(id)
	delete(s.refused, id)
	delete(s.copied, id)
	s.versions.enrolments++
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

// Recall takes back the revocations that the site has published before, as a node or another cluster holds them. It adds something only after the agent was restored from a backup.
func (s *Site) Recall(published model.Revocations) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.cfg.Clock.Now()
	missing := published.Without(s.revoked, now)
	if !missing.Empty() {
		s.cfg.Logger.Warn(
			"the federation holds revocations of this cluster that its data directory lacks; they are in force again",
			"workloads", len(missing.Workloads), "tokens", len(missing.Tokens))
	} else if published.Number <= s.revoked.Number {
		return nil
	}
	next, _, _ := aged(united(s.editableRevocations(), published), now)
	return s.enforce(next, true)
}

// united adds to a list what another one has.
func united(list, other model.Revocations) model.Revocations {
	workloads, tokens := map[subject]int{}, map[string]bool{}
	for i, w := range list.Workloads {
		workloads[subject{w.Workload, w.Generation}] = i
	}
	for _, w := range other.Workloads {
		if i, known := workloads[subject{w.Workload, w.Generation}]; known {
			held := &list.Workloads[i]
			held.Until, held.Serials = clock.Later(held.Until, w.Until), including(held.Serials, w.Serials...)
			held.KeyHashes, held.Permanent, held.PodUID = including(held.KeyHashes, w.KeyHashes...), held.Permanent || w.Permanent, cmp.Or(held.PodUID, w.PodUID)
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
		if w.Active() || w.Permanent || !passed(w.At.Add(model.RevocationKept)) {
			next.Workloads = append(next.Workloads, w)
		}
	}
	for _, t := range list.Tokens {
		if !passed(t.At.Add(model.RevocationKept)) {
			next.Tokens = append(next.Tokens, t)
		}
	}
	return next, changed, due
}

// ageRevocations applies aged to the site's list and returns when to do so again; s.mu is held.
func (s *Site) ageRevocations(now time.Time) time.Time {
	next, changed, due := aged(s.revoked, now)
	if changed {
		_ = s.enforce(next, true) // It reports its failure.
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

// mayReturn returns an error, as a status, if an enrolment would undo a revocation: by the revoked pod, key or credential, or under the revoked name with a token from
// before. s.mu is held.
func (s *Site) mayReturn(e enrolment, tokenCreated time.Time) error {
	shown := hashes{}
	shown.add(e.proven())
	for _, w := range s.revoked.Workloads {
		switch {
		case e.Pod != nil && e.Pod.UID == w.PodUID, e.Pod == nil && w.Workload == e.Workload && tokenCreated.Before(w.At):
			return revokedError(e.Workload)
		case e.Pod != nil && w.Workload == e.Workload && w.PodUID == "" && w.Active():
			return status.Errorf(codes.PermissionDenied, "workload %q was revoked by name: no pod of that name can enroll until %s", e.Workload, w.Until.Format(time.RFC3339))
		case contains(w.KeyHashes, e.KeyHash):
			return status.Errorf(codes.PermissionDenied, "the key of workload %q was revoked by an operator: remove key*.pem from the proxy's --data-dir", e.Workload)
		case slices.ContainsFunc(w.KeyHashes, shown.has):
			return status.Errorf(codes.PermissionDenied, "this machine's credential was revoked by an operator, as workload %q: enroll it with a workload token", w.Workload)
		}
	}
	return nil
}
