package sim

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/state"
)

const federation = "acme"

// agreed is what Raft is taken to give: one log, and the state after each of its entries. A restore begins another log.
type agreed struct {
	// base is the state that the log begins with: an empty one, or that of the last restore.
	base  *state.View
	log   []state.Entry
	state *state.State
	// views are all states that there have been, in the order of their indexes.
	views []*state.View
	// ended are, by index, the memberships that were removed on the way to that state.
	ended map[uint64]memberships
}

// signedBundles takes bundles as they are: what a node checks of them has tests of its own.
func signedBundles(_ *model.SignedBundle, next model.SignedBundle) (model.Bundle, error) {
	return codec.UnmarshalBundle(next.Statement)
}

func newAgreed() *agreed {
	a := &agreed{ended: map[uint64]memberships{}}
	a.begin(state.New(signedBundles).View(), nil)
	return a
}

// begin starts a log at a state.
func (a *agreed) begin(base *state.View, ended memberships) {
	a.base, a.log, a.state = base, nil, state.Restore(base, signedBundles)
	a.views, a.ended[base.Index] = append(a.views, base), ended
}

// now is the newest agreed state.
func (a *agreed) now() *state.View { return a.views[len(a.views)-1] }

// at is the agreed state at an index.
func (a *agreed) at(index uint64) *state.View {
	i, _ := slices.BinarySearchFunc(a.views, index, func(v *state.View, index uint64) int { return cmp.Compare(v.Index, index) })
	return a.views[i]
}

// propose appends a command; the nodes learn of it each in its own time.
func (w *world) propose(c state.Command) state.Result {
	entry := state.Entry{Version: model.CurrentVersion, At: epoch.Add(w.now), Command: c}
	w.raft.log = append(w.raft.log, entry)
	before := w.raft.now()
	index := before.Index + 1
	result := w.raft.state.Apply(index, entry)
	w.raft.views = append(w.raft.views, w.raft.state.View())
	w.raft.ended[index] = w.raft.ended[before.Index]
	if r, removes := c.(state.RemoveCluster); removes {
		w.raft.ended[index] = w.raft.ended[index].with(memberships{membershipOf(before.Clusters[r.Name]): true})
	}
	if result.Fatal != nil || result.Err != nil {
		w.violate("commands make sense", "%T: %v %v", c, result.Fatal, result.Err)
	}
	w.trace.add(w.now, "agreed", fmt.Sprintf("%T", c), "", index, 0, 0)
	for _, n := range w.nodes {
		w.afterFor(&n.process, w.between(2*time.Millisecond, 300*time.Millisecond), func() { n.catchUp() })
	}
	return result
}

// admit lets an agent's cluster join, under a token of its own, and publish its CA. A membership that it has ends first.
func (w *world) admit(a *agent) {
	if _, member := w.raft.now().Clusters[a.cluster]; member {
		w.propose(state.RemoveCluster{Name: a.cluster})
	}
	id := fmt.Sprintf("tok%d", len(w.raft.views))
	secret := sha256.Sum256([]byte(id))
	w.propose(state.CreateToken{Token: model.Token{
		ID: id, Kind: model.TokenCluster, SecretHash: secret[:], CreatedAt: epoch.Add(w.now), ExpiresAt: epoch.Add(w.now + time.Hour),
		Cluster: string(a.cluster), ExportNamespaces: []string{namespace},
	}})
	m := w.propose(state.JoinCluster{TokenID: id, SecretHash: secret[:], Cluster: a.cluster, AgentKey: a.signer.public, Region: a.region}).Cluster
	own := siteCAOf(m.TrustDomain, a.signer)
	a.admitted, w.oracle.roots[membershipOf(m)] = membershipOf(m), own.root
	w.propose(state.PutBundle{Cluster: a.cluster, Bundle: own.bundle})
}

// putRule creates or replaces an export rule.
func (w *world) putRule(name string, spec policy.ExportRuleSpec) {
	w.putPolicy(policy.KindExportRule, name, policy.ExportRule{Name: name, Spec: spec})
}

func (w *world) putPolicy(kind policy.Kind, name string, document any) {
	text, err := json.Marshal(document)
	if err != nil {
		w.violate("commands make sense", "%v", err)
	}
	w.propose(state.PutPolicy{Kind: string(kind), Name: name, JSON: text})
}

func nodeOf(name, region string) model.Node {
	return model.Node{
		Name: name, Region: region, GRPCAddress: name + ":1", RaftAddress: name + ":2", GossipAddress: name + ":3",
		ProtocolMin: model.PreviousVersion, ProtocolMax: model.CurrentVersion, CommandMax: model.CurrentVersion,
	}
}

// signer is a key and its public half in PKIX DER.
type signer struct {
	key    *ecdsa.PrivateKey
	public []byte
}

// signers are keys that are the same in every world and run.
var signers = func() []signer {
	out := make([]signer, 2*maxAgents+1)
	for i := range out {
		scalar := sha256.Sum256(fmt.Appendf(nil, "simulated key %d", i))
		scalar[0] = 0 // Below the curve's order, whatever the hash.
		key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), scalar[:])
		if err != nil {
			panic(err)
		}
		public, err := x509.MarshalPKIXPublicKey(key.Public())
		if err != nil {
			panic(err)
		}
		out[i] = signer{key, public}
	}
	return out
}()
