package rest

import (
	"context"
	"fmt"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/access"
)

// registerFailback registers the operation by which an operator lets calls return. It writes the time into the policy, so that it is kept, logged and
// sent like any other change of it.
func (s *service) registerFailback(api huma.API) {
	op := described(operation("Policies", "return-calls", http.MethodPost, "/v1/failover-policies/{name}/failback", "Fail back to recovered endpoints"),
		"For a failover policy with failback.manual: returns traffic to the capacity that has recovered so far, at the rate set in the policy. "+viewersMayTry)
	huma.Register(api, op, func(ctx context.Context, in *struct {
		NameInPath
		WriteOptions
	}) (*writtenAnswer, error) {
		return s.failback(ctx, in.Name, in.WriteOptions)
	})
}

func (s *service) failback(ctx context.Context, name string, options WriteOptions) (*writtenAnswer, error) {
	v, ref := s.Consensus.View(), model.Ref{Kind: string(policy.KindFailoverPolicy), Name: name}
	if err := callerOf(ctx).Somewhere(access.WritePolicy); err != nil && !options.DryRun {
		return nil, huma.Error403Forbidden(err.Error())
	}
	held, found := v.Failover.Get(name)
	if !found {
		return nil, missing(ref.Kind, name)
	}
	if err := requireRead(ctx, v.NamespacesOf(ref)...); err != nil {
		return nil, err
	}
	next, waits := held.Release(s.Clock.Now())
	if !waits {
		return nil, newProblem(http.StatusConflict, fmt.Sprintf("FailoverPolicy %s fails back automatically: none of its entries sets failback.manual", name))
	}
	put, err := putOf(policy.Document{Kind: policy.KindFailoverPolicy, Policy: &next})
	if err != nil {
		return nil, err
	}
	if options.IfMatch == "" {
		// What somebody else writes meanwhile must not be lost.
		options.IfMatch = etag(v, ref)
	}
	out, err := s.write(ctx, write{command: put, verb: access.WritePolicy, namespaces: policy.DocumentOf(next).Affects(), on: ref, options: options})
	if err != nil {
		return nil, err
	}
	out.Body.Object = put.JSON
	return out, nil
}
