package agent

import (
	"context"
	"encoding/json"
	"sync"

	"golang.org/x/time/rate"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/inject/webhook"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/cluster-agent/uplink"
	"github.com/hanse-mesh/hanse/trust/records"
)

// policyFederation brings a Kubernetes cluster's policies to the node with which the agent has its session.
type policyFederation struct {
	membership *membership
	core       *site.Core
	uplink     *uplink.Uplink
}

// ApplyObjects signs the objects and sends them.
func (f policyFederation) ApplyObjects(ctx context.Context, objects model.PolicyObjects) (out model.PolicyObjectsApplied, err error) {
	client, err := f.uplink.Client()
	if err != nil {
		return out, err
	}
	objects.Local = f.membership.member.LocalPolicies
	text, err := json.Marshal(objects)
	if err != nil {
		return out, err
	}
	signature, err := records.SignObjects(f.membership.signer(), text)
	if err != nil {
		return out, err
	}
	answer, err := client.ApplyObjects(ctx, &hansev1.ApplyObjectsRequest{Cluster: string(objects.Cluster), Json: text, Signature: signature})
	if err != nil {
		return out, err
	}
	err = json.Unmarshal(answer.GetJson(), &out)
	return out, err
}

// scope asks with an empty set of objects, which changes nothing, and at most once for each state of the federation.
func (f policyFederation) scope() webhook.Scope {
	var mu sync.Mutex
	var last model.PolicyObjectsApplied
	return func(ctx context.Context) (*model.ObjectScope, error) {
		mu.Lock()
		defer mu.Unlock()
		_, err := f.uplink.Client()
		if err == nil && last.Index < max(1, f.StateIndex()) {
			last, err = f.ApplyObjects(ctx, model.PolicyObjects{Cluster: f.membership.member.Cluster})
		}
		return last.Scope, err
	}
}

// previewRate and previewBurst keep previews within half of the requests that a node accepts from a cluster, so that
// they do not delay its writes and its catalog.
const previewRate, previewBurst = 5, 10

func (f policyFederation) preview() webhook.Preview {
	limit := rate.NewLimiter(previewRate, previewBurst)
	return func(ctx context.Context, o model.PolicyObject) ([]string, error) {
		if err := limit.Wait(ctx); err != nil {
			return nil, err
		}
		out, err := f.ApplyObjects(ctx, model.PolicyObjects{Cluster: f.membership.member.Cluster, Preview: &o})
		return out.Impact, err
	}
}

// Followed asks which Envoys follow an index.
func (f policyFederation) Followed(ctx context.Context, index uint64) (out []model.ClusterFollows, err error) {
	client, err := f.uplink.Client()
	if err != nil {
		return nil, err
	}
	answer, err := client.GetFollowed(ctx, &hansev1.GetFollowedRequest{Index: index})
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(answer.GetJson(), &out)
	return out, err
}

// StateIndex is the index of the federation's state that the agent has, PolicyIndex that of a document's last change in it.
func (f policyFederation) StateIndex() uint64 { return f.core.StateIndex() }

func (f policyFederation) PolicyIndex(document model.Ref) uint64 { return f.core.PolicyIndex(document) }
