package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/registry"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/process"
)

const (
	// revocationsWait is the longest time that a node's question waits for a list of revocations to reach the proxies.
	// revocationsPoll is the interval between two looks for the list.
	revocationsWait = 8 * time.Second
	revocationsPoll = 10 * time.Millisecond
	// stalePoll is the interval between two looks at all proxies, and maxStale the number that are named.
	stalePoll = 100 * time.Millisecond
	maxStale  = 20
)

// revocations receives the members' lists of revoked workloads.
type revocations struct {
	member model.Membership
	clock  clock.Clock
	core   *site.Core
	site   *registry.Site
	// current returns the published snapshot, or nil.
	current func() *snapshot.Snapshot

	// rejected has the error of each cluster whose last list was rejected.
	rejected sync.Map
}

// takeRevocations takes the revocation records of a member from a node.
func (r *revocations) takeRevocations(b model.Batch) {
	own, err := r.core.TakeRevocations(b)
	for _, list := range own {
		err = errors.Join(err, r.site.Recall(list))
	}
	if err == nil {
		r.rejected.Delete(b.Origin)
	} else {
		r.rejected.Store(b.Origin, err)
	}
}

// revocationProblems reports the members whose last list was rejected, and forgets clusters that have left.
func (r *revocations) revocationProblems() (out []model.SiteProblem) {
	inputs := sync.OnceValues(r.core.Inputs)
	for cluster, err := range r.rejected.Range {
		if in, known := inputs(); known && in.Members[cluster.(model.ClusterName)].Name == "" {
			r.rejected.Delete(cluster)
		} else if known {
			out = append(out, model.SiteProblem{
				Code:    model.ProblemControllerDegraded,
				Subject: model.ControllerSubject(r.member.Cluster, "revocations"),
				Text:    fmt.Sprintf("the revocations of cluster %s are rejected, and the previous ones stay in force: %v", cluster, err),
			})
		}
	}
	return model.SortProblems(out)
}

// revocationsHeld answers model.QueryRevocations.
func (r *revocations) revocationsHeld(ctx context.Context, q model.RevocationsRequest) model.RevocationsHeld {
	ctx, cancel := context.WithTimeout(ctx, revocationsWait)
	defer cancel()
	for r.core.RevocationsOf(q.Cluster) < q.Number && clock.Sleep(ctx, r.clock, revocationsPoll) == nil {
	}
	held := model.RevocationsHeld{
		Number: r.core.RevocationsOf(q.Cluster), Sessions: r.sessionsEndedBy(q.Cluster), Streams: true,
	}
	if q.Number > 0 {
		// The response acknowledges the list.
		r.core.Save()
		held.Stale = r.awaitProxies(ctx)
	}
	return held
}

// staleAfter returns RevocationsHeld.Stale for a list of the site's own revocations.
func (r *revocations) staleAfter(ctx context.Context, list uint64) []string {
	return r.revocationsHeld(ctx, model.RevocationsRequest{Cluster: r.member.Cluster, Number: list}).Stale
}

// awaitProxies waits for the connected proxies, and returns the first workloads whose Envoys lack a change of who may
// call them. It builds the snapshot itself, because the published one may be older than the list.
func (r *revocations) awaitProxies(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, revocationsWait)
	defer cancel()
	for {
		stale, awaited := r.site.Stale(r.core.Build().AccessDigest)
		if !awaited || clock.Sleep(ctx, r.clock, stalePoll) != nil {
			return stale[:min(len(stale), maxStale)]
		}
	}
}

// sessionsEndedBy returns an upper bound of the TCP sessions of this site's callers that a revocation in a cluster
// closes.
func (r *revocations) sessionsEndedBy(cluster model.ClusterName) uint64 {
	s := r.current()
	if s == nil {
		return 0
	}
	var all []model.OpenCalls
	r.site.OpenCalls(func(_ model.Workload, open []model.OpenCalls, _ bool) { all = append(all, open...) })
	return r.core.SessionsEndedBy(cluster, s, all)
}

// revoke serves 'hanse workload revoke' and 'hanse token revoke' at the admin socket.
func (a Admin) revoke(w http.ResponseWriter, r *http.Request) {
	var req model.RevokeRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, model.MaxQuery)).Decode(&req); err != nil {
		http.Error(w, "the request is not valid JSON: "+err.Error(), http.StatusBadRequest)
		return
	}
	req.Actor = model.Actor{Name: "the agent's admin socket"}
	out, err := a.revokeAndCount(req)
	var known *model.QueryError
	switch {
	case errors.As(err, &known) && known.Code == model.QueryNotFound:
		http.Error(w, err.Error(), http.StatusNotFound)
	case errors.As(err, &known):
		http.Error(w, err.Error(), http.StatusUnprocessableEntity)
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	default:
		if a.Stale != nil && !req.DryRun && (req.Workload != "" || req.Enrolled) {
			out.AddStale(a.Member.Cluster, a.Stale(r.Context(), out.Number))
		}
		if !req.DryRun && (req.Workload != "" || req.Enrolled) {
			out.Pending = append(out.Pending, a.otherMembers()...)
		}
		process.WriteJSON(w, a.withReach(out))
	}
}

// otherMembers names the clusters whose state the agent cannot ask for.
func (a Admin) otherMembers() (names []string) {
	in, known := a.Core.Inputs()
	if !known {
		return []string{"other clusters"}
	}
	for name := range in.Members {
		if name != a.Member.Cluster {
			names = append(names, string(name))
		}
	}
	slices.Sort(names)
	return names
}

// revokeAndCount makes a revocation. It counts the site's TCP sessions first, as those of a revoked workload are not reported afterwards.
func (a Admin) revokeAndCount(req model.RevokeRequest) (model.Revoked, error) {
	var sessions uint64
	if a.Sessions != nil {
		sessions = a.Sessions(a.Member.Cluster)
	}
	out, err := a.Site.Revoke(req)
	if len(out.Workloads) > 0 {
		out.Sessions = sessions
	}
	return out, err
}

// withReach adds to a revocation of workloads what this agent knows of its effect elsewhere.
func (a Admin) withReach(out model.Revoked) model.Revoked {
	if len(out.Workloads) == 0 || a.Uplink == nil {
		return out
	}
	if s := a.Uplink.Stats(); !s.Connected || s.SupersededBy != "" {
		out.Warnings = append(out.Warnings, "this agent is not publishing to the federation: other clusters accept the certificates until it resumes")
	}
	out.Warnings = append(out.Warnings,
		"only this cluster's agent was contacted, so other clusters' TCP connections are not "+
			"counted: to check those clusters, repeat the command through the federation")
	return out
}
