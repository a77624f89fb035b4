package rest

import (
	"context"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
)

// Keys tells how far the federation is with the replacement of its keys. It has none of them.
type Keys struct {
	Gossip GossipKeyStatus `json:"gossip" doc:"The key that encrypts the nodes' gossip"`
	Nodes  []NodeKeyStatus `json:"nodes" doc:"The nodes, sorted by name"`
	// Clusters is empty, not null, when there is none.
	Clusters []string              `json:"clusters" doc:"The clusters whose agents have a pending key rotation, sorted by name"`
	CAs      []ClusterCA           `json:"cas,omitempty" doc:"The clusters' CAs, sorted by cluster"`
	Foreign  []model.ForeignBundle `json:"foreign,omitempty" doc:"The bundles of foreign trust domains, sorted by domain and cluster"`
}

// GossipKeyStatus is where the rotation of the gossip key stands.
type GossipKeyStatus struct {
	Step string `json:"step" enum:"settled,adding,switching" doc:"settled: one key is in use; adding: nodes are installing the new key alongside the old one; switching: nodes send with the new key and still accept the old one"`
	Ring uint64 `json:"ring" doc:"The Raft index at which the set of gossip keys last changed. 0 if the initial key is still in use"`
}

// NodeKeyStatus is what a node has still to do.
type NodeKeyStatus struct {
	Node   string `json:"node" doc:"The node's name"`
	Gossip bool   `json:"gossip" doc:"Whether the node uses the current set of gossip keys"`
	// Renewing is true until the node has carried out an order for new keys.
	Renewing bool `json:"renewing" doc:"Whether a rotation of the node's own keys is pending"`
}

const keysPath = "/v1/keys"

var gossipSteps = map[state.GossipStep]string{state.GossipSettled: "settled", state.GossipAdds: "adding", state.GossipSwitches: "switching"}

func (s *service) registerKeys(api huma.API) {
	const tag = "Access"
	huma.Register(api, operation(tag, "get-keys", http.MethodGet, keysPath, "Get the status of key rotations"), s.getKeys)
	huma.Register(api, described(operation(tag, "rotate-gossip-key", http.MethodPost, keysPath+"/gossip", "Rotate the gossip encryption key"),
		"Returns once the rotation has started; GET /v1/keys shows its progress. The rotation waits for all live nodes, and nodes that are down receive the key when "+
			"they return. The request is rejected while another rotation is in progress."), s.rotateGossipKey)
	huma.Register(api, described(operation(tag, "renew-node-keys", http.MethodPost, keysPath+"/nodes/{name}", "Rotate a node's key and the key of its issuing CA"),
		"Returns once the rotation is requested; GET /v1/keys shows when it is complete. A node that is down rotates its keys when it returns. The previous issuing "+
			"CA stays trusted for 8 more days, until its certificates have expired, unless revoke=true is set."), s.renewNodeKeys)
	huma.Register(api, described(operation(tag, "renew-agent-key", http.MethodPost, keysPath+"/clusters/{name}", "Rotate the key of a cluster's agent"),
		"Returns once the rotation is requested; GET /v1/keys shows when it is complete, about 15 seconds later. A disconnected agent rotates its key when it "+
			"reconnects."), s.renewAgentKey)
	s.registerClusterCAs(api)
}

func (s *service) getKeys(ctx context.Context, _ *struct{ ReadOptions }) (*struct{ Body Keys }, error) {
	v := s.Consensus.View()
	out := Keys{Gossip: GossipKeyStatus{Step: gossipSteps[v.Gossip.Step], Ring: v.Gossip.Changed}, Nodes: []NodeKeyStatus{}, Clusters: []string{}, CAs: s.clusterCAs(ctx, v)}
	out.Foreign = s.foreignBundles(ctx, v)
	for _, n := range v.NodeList() {
		_, ordered := v.NodeKeys[n.Name]
		out.Nodes = append(out.Nodes, NodeKeyStatus{
			Node: n.Name, Gossip: v.Gossip.Changed == 0 || slices.Contains(v.Gossip.Taken, n.Name), Renewing: ordered,
		})
	}
	for _, c := range v.ClusterList() {
		if c.KeyOrdered {
			out.Clusters = append(out.Clusters, string(c.Name))
		}
	}
	return &struct{ Body Keys }{out}, nil
}

func (s *service) rotateGossipKey(ctx context.Context, in *struct{ DryRunOption }) (*struct{ Body Written }, error) {
	if err := callerOf(ctx).May(access.Administer, nil); err != nil {
		return nil, huma.Error403Forbidden(err.Error())
	}
	command, err := s.NewGossipKey()
	if err != nil {
		return nil, huma.Error500InternalServerError("cannot generate a key: " + err.Error())
	}
	return s.orderKeys(ctx, command, model.Ref{Kind: model.KindGossipKey, Name: s.Consensus.View().Federation}, in.DryRun)
}

func (s *service) renewNodeKeys(ctx context.Context, in *struct {
	NameInPath
	DryRunOption
	Revoke bool `query:"revoke" doc:"Stop trusting the previous issuing CA as soon as the node has a new one. Operator certificates that it signed must be reissued"`
}) (*struct{ Body Written }, error) {
	for _, n := range s.Builds(ctx) {
		if n.Node == in.Name && n.Problem == "" && n.Successors == 0 {
			return nil, huma.Error409Conflict("the keys of node " + n.Node + " were rotated so often that clients that use tokens would soon stop trusting it: run " +
				"'hanse ca renew' with the root key first")
		}
	}
	return s.orderKeys(ctx, state.RenewNodeKeys{Node: in.Name, Revoke: in.Revoke}, model.Ref{Kind: model.KindNodeKeys, Name: in.Name}, in.DryRun)
}

func (s *service) renewAgentKey(ctx context.Context, in *struct {
	NameInPath
	DryRunOption
}) (*struct{ Body Written }, error) {
	return s.orderKeys(ctx, state.RenewAgentKey{Cluster: model.ClusterName(in.Name)}, model.Ref{Kind: model.KindAgentKey, Name: in.Name}, in.DryRun)
}

func (s *service) orderKeys(ctx context.Context, command state.Command, on model.Ref, dryRun bool) (*struct{ Body Written }, error) {
	r, err := s.do(ctx, write{command: command, verb: access.Administer, on: on, options: WriteOptions{DryRun: dryRun}})
	if err != nil {
		return nil, err
	}
	return &struct{ Body Written }{Written{Index: r.Index, Changed: r.Changed, DryRun: dryRun}}, nil
}
