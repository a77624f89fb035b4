package rest

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/rollout"
)

// RolloutProgress says how far a rollout is, and what callers see of both versions.
type RolloutProgress struct {
	Name string `json:"name"`
	rollout.Status
	// Steps is the number of steps. Until and MinCalls are what the present one waits for; Until is zero if the rollout does not run.
	Steps    int       `json:"steps" doc:"The number of steps"`
	Until    time.Time `json:"until,omitzero" doc:"The earliest time at which the current step can end. Absent unless the rollout is running"`
	MinCalls int32     `json:"minCalls" doc:"Minimum number of requests that the canary must receive before a step completes"`

	Canary rollout.Counts `json:"canary" doc:"Requests to the canary in the last minute, from all clusters"`
	Stable rollout.Counts `json:"stable" doc:"Requests to the stable version in the last minute, from all clusters"`

	// Gaps is a text and no list, so that the released Go client's type stays comparable.
	Gaps string `json:"gaps,omitempty" doc:"Names the clusters for which no request has succeeded at the canary in the last minute, and those whose agents did not respond"`
}

type actionInput struct {
	NameInPath
	Action string `path:"action" enum:"start,pause,promote,finish,abort,undo" doc:"start restarts or resumes the rollout; pause holds the current weight; promote advances to the next step; finish sends all traffic to the canary; abort returns all traffic to the stable version, as does undo after completion"`
	DryRunOption
}

func (s *service) registerRollouts(api huma.API) {
	progress := described(operation("Policies", "get-rollout-status", http.MethodGet, "/v1/rollouts/{name}/status", "Get the status of a rollout"),
		"Includes client-side request metrics for the last minute. The federation's leader runs rollouts and evaluates them with the same metrics.")
	huma.Register(api, progress, func(ctx context.Context, in *struct {
		NameInPath
		ReadOptions
	}) (*struct{ Body RolloutProgress }, error) {
		out, err := s.rolloutProgress(ctx, in.Name)
		return &struct{ Body RolloutProgress }{out}, err
	})
	act := described(operation("Policies", "act-on-rollout", http.MethodPost, "/v1/rollouts/{name}/actions/{action}", "Start, pause, promote, finish, abort or undo a rollout"),
		"Route weights and rollout status are updated atomically. An action that is not valid in the rollout's current phase returns a conflict.")
	huma.Register(api, act, func(ctx context.Context, in *actionInput) (*writtenAnswer, error) {
		for range applyTries - 1 {
			// The leader may have taken the next step meanwhile.
			if out, err := s.actOnRollout(ctx, in); !changedMeanwhile(err) {
				return out, err
			}
		}
		return s.actOnRollout(ctx, in)
	})
}

// rolloutOf returns what is known of a rollout.
func (s *service) rolloutOf(name string) (rollout.Situation, error) {
	found, there, err := rollout.Load(s.Consensus.View(), name, s.Clock.Now(), s.monitor.Policies)
	switch {
	case err != nil:
		return found, huma.Error500InternalServerError(err.Error())
	case !there:
		return found, missing(string(policy.KindRollout), name)
	}
	return found, nil
}

func (s *service) rolloutProgress(ctx context.Context, name string) (RolloutProgress, error) {
	now, err := s.rolloutOf(name)
	if err != nil {
		return RolloutProgress{}, err
	}
	if err := requireRead(ctx, now.Rollout.Spec.Affects()...); err != nil {
		return RolloutProgress{}, err
	}
	out := RolloutProgress{Name: name, Steps: len(now.Rollout.Spec.Steps), Status: rollout.Status{Phase: rollout.Pending}}
	if now.Status != nil {
		out.Status = *now.Status
	}
	out.MinCalls = *now.Rollout.Spec.Limits().MinCalls
	if out.Phase == rollout.Running {
		out.Until = out.Since.Add(now.Hold())
	}
	var traffic rollout.Traffic
	for _, service := range now.Rollout.Services() {
		traffic = traffic.Plus(s.callsTo(ctx, service, model.LastMinute))
	}
	looks := rollout.LookAt(now.Rollout, traffic)
	out.Canary, out.Stable = looks.Sum().Canary, looks.Sum().Stable
	out.Gaps = gapsOf(out.Phase, looks, traffic.Silent)
	return out, ctx.Err()
}

// gapsOf names the clusters that a step may be waiting for.
func gapsOf(phase rollout.Phase, looks rollout.Looks, silent []model.ClusterName) string {
	var gaps []string
	unserved := slices.DeleteFunc(slices.Sorted(maps.Keys(looks)), func(c model.ClusterName) bool { return looks[c].Canary.Succeeded() })
	if phase == rollout.Running && len(unserved) > 0 {
		gaps = append(gaps, "no request from "+model.FewNames(unserved)+" has succeeded at the canary in the last minute")
	}
	if len(silent) > 0 {
		gaps = append(gaps, "no data from "+model.FewNames(slices.Compact(slices.Sorted(slices.Values(silent))))+", where the weights may not be in force")
	}
	return strings.Join(gaps, "; ")
}

// callsTo returns the traffic to a service.
func (s *service) callsTo(ctx context.Context, service model.ServiceKey, window model.CallWindow) (out rollout.Traffic) {
	var clusters []CallsOfCluster
	for _, c := range s.Consensus.View().ClusterList() {
		clusters = append(clusters, CallsOfCluster{Cluster: c.Name})
	}
	for i, site := range s.askCalls(ctx, model.CallsRequest{Service: service.Namespace + "/" + service.Name, Window: window}, callsPatience, clusters) {
		out.Calls, out.Outcomes = append(out.Calls, site.Calls...), append(out.Outcomes, site.Outcomes...)
		if clusters[i].Problem != "" {
			out.Silent = append(out.Silent, clusters[i].Cluster)
		}
	}
	return out
}

// CallsTo returns the traffic to a service since the agents have begun to count. Agents that do not respond before ctx ends are silent.
func (a *API) CallsTo(ctx context.Context, service model.ServiceKey) rollout.Traffic {
	return a.service.callsTo(ctx, service, model.AllCalls)
}

func (s *service) actOnRollout(ctx context.Context, in *actionInput) (*writtenAnswer, error) {
	v := s.Consensus.View()
	var first Written
	if r, done, err := answeredBefore(ctx, v, &first); done {
		first.Index, first.Changed = r.Index, r.Changed
		return &writtenAnswer{Body: first}, err
	}
	caller := callerOf(ctx)
	now, err := s.rolloutOf(in.Name)
	if err != nil {
		return nil, err
	}
	if err := caller.May(access.WritePolicy, now.Rollout.Spec.Affects()); err != nil {
		return nil, huma.Error403Forbidden(err.Error())
	}
	decision, err := rollout.Act(now, rollout.Action(in.Action), caller.Actor.Name)
	if err == nil && rollout.Action(in.Action) == rollout.Undo {
		err = now.CheckUndo(s.isReady)
	}
	if err != nil {
		return nil, newProblem(http.StatusConflict, err.Error())
	}
	entry, err := now.Entry(v, decision)
	if err != nil {
		return nil, huma.Error500InternalServerError(err.Error())
	}
	object, err := json.Marshal(decision.Status)
	if err != nil {
		return nil, huma.Error500InternalServerError(err.Error())
	}
	out := Written{DryRun: in.DryRun, Object: object}
	r, err := s.propose(ctx, v, entry, in.DryRun, &out)
	out.Index, out.Changed = r.Index, r.Changed
	return &writtenAnswer{Body: out}, err
}

// isReady reports whether one of a version's clusters exports a ready workload of it.
func (s *service) isReady(version policy.BackendReference) bool {
	for _, found := range s.view().Services(func(k model.ServiceKey) bool { return k == version.Service() }) {
		for _, o := range found.Offers {
			if o.Serves() && policy.EnforcedAt(version.Clusters, o.Cluster) {
				return true
			}
		}
	}
	return false
}
