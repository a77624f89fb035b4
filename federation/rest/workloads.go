package rest

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
)

const workloadsPath = "/v1/workloads"

// WorkloadInPath are the path parameters that name a workload.
type WorkloadInPath struct {
	Cluster  string `path:"cluster" minLength:"1" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" doc:"The workload's cluster" example:"eu"`
	Workload string `path:"workload" minLength:"1" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" doc:"The workload's name within the cluster" example:"payments-1"`
}

func (p WorkloadInPath) ref() model.Ref {
	return model.Ref{Kind: model.KindWorkload, Name: p.Cluster + "/" + p.Workload}
}

// WorkloadDetail is a workload with its registration at its site.
type WorkloadDetail struct {
	WorkloadView
	Reason string `json:"reason,omitempty" doc:"Why the workload is not ready"`
	// Registration is absent where the workload is not part of a service.
	Registration *model.Registration `json:"registration,omitempty" doc:"The registration, in the form accepted by writes. Absent for client-only workloads and gateways"`
}

func (s *service) registerWorkloads(api huma.API) {
	const tag, object = "Sites", workloadsPath + "/{cluster}/{workload}"
	huma.Register(api, described(ofAgents(operation(tag, "get-workload", http.MethodGet, object, "Get a workload's registration")),
		"Queries the cluster's agent."),
		func(ctx context.Context, in *struct {
			WorkloadInPath
			ReadOptions
		}) (*tagged[WorkloadDetail], error) {
			var out model.SiteWorkload
			if err := s.ask(ctx, model.ClusterName(in.Cluster), model.QueryWorkload, model.WorkloadRequest{Workload: in.Workload}, &out); err != nil {
				return nil, err
			}
			if err := requireRead(ctx, out.Namespace); err != nil {
				return nil, err
			}
			return &tagged[WorkloadDetail]{ETag: etagAt(out.Version), Body: WorkloadDetail{
				WorkloadView: WorkloadView{Cluster: model.ClusterName(in.Cluster), ProxyStatus: out.ProxyStatus}, Reason: out.Reason, Registration: out.Registration,
			}}, nil
		})
	huma.Register(api, described(ofAgents(operation(tag, "put-workload", http.MethodPut, object, "Register a workload that has no proxy, or change its registration")),
		"The cluster's agent keeps the workload registered as ready until it is deleted or a proxy takes it over. "+
			"The agent must allow this (hanse agent --api-workloads). "+
			"A workload token of the cluster is still required to obtain the workload's certificate. "+
			"The change is recorded in the audit log before the agent applies it."),
		func(ctx context.Context, in *struct {
			WorkloadInPath
			WriteOptions
			Body model.Registration
		}) (*writtenAnswer, error) {
			r := in.Body.Completed(s.Consensus.View().Clusters[model.ClusterName(in.Cluster)].Region)
			if err := callerOf(ctx).May(access.WritePolicy, []string{r.Namespace}); err != nil {
				return nil, huma.Error403Forbidden(err.Error())
			}
			if _, err := codec.WorkloadOfRegistration(r); err != nil && r.Region != "" {
				return nil, unprocessable(documentFault("body", err))
			}
			return s.writeWorkload(ctx, in.WorkloadInPath, &r, in.WriteOptions)
		})
	huma.Register(api, described(ofAgents(operation(tag, "delete-workload", http.MethodDelete, object, "Deregister a workload that has no proxy")),
		"A workload registered by a proxy is deregistered when that proxy exits."),
		func(ctx context.Context, in *struct {
			WorkloadInPath
			WriteOptions
		}) (*writtenAnswer, error) {
			if err := callerOf(ctx).Somewhere(access.WritePolicy); err != nil {
				return nil, huma.Error403Forbidden(err.Error())
			}
			return s.writeWorkload(ctx, in.WorkloadInPath, nil, in.WriteOptions)
		})
	s.registerRevocations(api)
	s.registerWorkloadTokens(api)
}

// writeWorkload has the agent try the change, records it in the audit log, and has the agent make it: nothing is done without a record. A
// change in the audit log may still fail on its way to the agent, and the answer says so.
func (s *service) writeWorkload(ctx context.Context, on WorkloadInPath, r *model.Registration, o WriteOptions) (*writtenAnswer, error) {
	w := model.WorkloadWrite{Workload: on.Workload, Registration: r, DryRun: true, Actor: callerOf(ctx).Actor}
	w.Actor.RequestID = requestIDOf(ctx)
	if err := o.conditions(&w, on.ref()); err != nil {
		return nil, err
	}
	var tried model.WorkloadWritten
	err := s.ask(ctx, model.ClusterName(on.Cluster), model.QueryRegister, w, &tried)
	if r, before := repeated(ctx, s.Consensus.View()); before && r.Err == nil && (isDone(err) || err == nil && !tried.Changed) {
		tried.Changed = true
		return workloadWritten(r.Index, tried, o), nil
	}
	if err != nil {
		return nil, limitRefusal(ctx, err)
	}
	if err := callerOf(ctx).May(access.WritePolicy, namespacesOfWorkload(tried)); err != nil {
		return nil, huma.Error403Forbidden(err.Error())
	}
	v := s.Consensus.View()
	if o.DryRun || !tried.Changed {
		return workloadWritten(v.Index, tried, o), nil
	}
	recorded, err := s.propose(ctx, v, state.Entry{Command: deed(on.ref(), tried)}, false)
	if err != nil {
		return nil, err
	}
	done, err := s.carryOut(ctx, model.ClusterName(on.Cluster), w, tried)
	if err != nil {
		return nil, err
	}
	return workloadWritten(recorded.Index, done, o), nil
}

// carryOut has the agent make a change that is in the audit log: exactly as it was tried, or not at all.
func (s *service) carryOut(ctx context.Context, cluster model.ClusterName, w model.WorkloadWrite, tried model.WorkloadWritten) (done model.WorkloadWritten, err error) {
	w.DryRun, w.Absent, w.Version = false, tried.Before == nil, 0
	if tried.Before != nil {
		w.Version = tried.Before.Version
	}
	err = s.question(ctx, cluster, model.QueryRegister, w, &done)
	var known *model.QueryError
	switch {
	case err == nil:
		// Also when the caller has stopped waiting meanwhile.
		return done, nil
	case codeOf(err) == model.QueryTimedOut, codeOf(err) == model.QueryDisconnected, ctx.Err() != nil:
		return done, unknownOutcome(err.Error())
	case errors.As(err, &known):
		return done, queryProblem(model.QueryRegister, known)
	default:
		return done, err
	}
}

// isDone reports whether an agent's refusal means that the change is made already: by the first request, which this one repeats.
func isDone(err error) bool {
	p, ok := err.(huma.StatusError)
	return ok && (p.GetStatus() == http.StatusNotFound || p.GetStatus() == http.StatusPreconditionFailed)
}

func workloadWritten(index uint64, w model.WorkloadWritten, o WriteOptions) *writtenAnswer {
	out := &writtenAnswer{Body: Written{Index: index, Changed: w.Changed, DryRun: o.DryRun}}
	switch {
	case o.DryRun && w.Before != nil:
		out.ETag = etagAt(w.Before.Version)
	case !o.DryRun && w.After != nil:
		out.ETag = etagAt(w.After.Version)
	}
	return out
}

// namespacesOfWorkload returns the namespaces that a change affects.
func namespacesOfWorkload(w model.WorkloadWritten) []string {
	var out []string
	for _, one := range []*model.SiteWorkload{w.Before, w.After} {
		if one != nil && one.Registration != nil {
			out = append(out, one.Registration.Namespace)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// deed is the audit log entry of a change.
func deed(on model.Ref, w model.WorkloadWritten) state.RecordDeed {
	text := func(one *model.SiteWorkload) json.RawMessage {
		if one == nil {
			return nil
		}
		out, _ := json.Marshal(one.Registration) // It is strings, numbers and truth values.
		return out
	}
	return state.RecordDeed{Ref: on, Before: text(w.Before), After: text(w.After)}
}

// conditions translates the request's conditions into those that the agent checks.
func (o WriteOptions) conditions(w *model.WorkloadWrite, on model.Ref) error {
	switch {
	case o.IfMatch != "" && o.IfNoneMatch != "":
		return huma.Error412PreconditionFailed("If-Match and If-None-Match: these headers are mutually exclusive; specify only one")
	case o.IfNoneMatch == "*":
		w.Absent = true
	case o.IfNoneMatch != "":
		return huma.Error400BadRequest("If-None-Match: only * is supported for a write")
	case o.IfMatch == "*":
		w.Version = model.AnyVersion
	case o.IfMatch != "":
		version, ok := parseETag(o.IfMatch)
		if !ok {
			return huma.Error412PreconditionFailed("If-Match: " + strconv.Quote(clip(o.IfMatch)) + " is not an ETag of " + on.String())
		}
		w.Version = version
	}
	return nil
}
