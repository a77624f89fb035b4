// Package survey owns the controller that reports the NetworkPolicies that deny Hanse's flows, and keeps the addresses
// of remote gateways in the chart's policies.
//
// It polls the policies, because a finding need not be immediate. A changed address starts a pass within a second.
package survey

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	networkingclient "k8s.io/client-go/kubernetes/typed/networking/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/calls"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/netpol"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/standby"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/reconcile"
	"github.com/hanse-mesh/hanse/internal/run"
)

// interval is the pause between two passes.
const interval = 15 * time.Second

// Survey is the controller.
type Survey struct {
	Policies networkingclient.NetworkPoliciesGetter
	// Members returns the cluster's pods, without their Remotes.
	Members func() []netpol.Member
	// Snapshot returns nil until the agent knows the federation's state.
	Snapshot func() *snapshot.Snapshot
	// Requests returns the recent pairs of client and service.
	Requests func() []calls.Pair
	// Cluster and Dedicated are as in netpol.Cluster.
	Cluster   model.ClusterName
	Dedicated bool
}

// Run runs until ctx ends. The last problems stay while the policies cannot be read.
func (s *Survey) Run(ctx context.Context, to *problems.Source) error {
	changed := make(chan struct{}, 1)
	options := reconcile.Options{Wake: []<-chan struct{}{changed}, Resync: interval, Rest: 2 * interval}
	pass := func(ctx context.Context) error { return s.pass(ctx, to.Part("found")) }
	return run.Group(ctx,
		func(ctx context.Context) error { return s.watchGateways(ctx, to.Clock(), changed) },
		func(ctx context.Context) error { return reconcile.Run(ctx, to, pass, options) },
	)
}

func (s *Survey) watchGateways(ctx context.Context, c clock.Clock, changed chan struct{}) error {
	var last []netip.AddrPort
	for clock.Sleep(ctx, c, time.Second) == nil {
		if served := s.Snapshot(); served != nil && !slices.Equal(served.RemoteGateways, last) {
			last = served.RemoteGateways
			run.Signal(changed)
		}
	}
	return ctx.Err()
}

func (s *Survey) pass(ctx context.Context, found *problems.Source) error {
	list, err := s.Policies.NetworkPolicies(metav1.NamespaceAll).List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return err
	}
	if len(list.Items) == 0 {
		found.Set(nil)
		return nil
	}
	c := netpol.Cluster{Name: s.Cluster, Dedicated: s.Dedicated, Policies: list.Items, Members: s.Members()}
	if served := s.Snapshot(); served != nil {
		err = s.allowGateways(ctx, c.Policies, served.RemoteGateways)
		c.Exported = exportedEndpoints(served)
		addRemotes(c.Members, served, s.Requests())
	}
	found.Set(netpol.Problems(c))
	return err
}

// allowGateways updates each netpol.GatewaysPolicy, both in the API server and in the list. It returns the first error.
func (s *Survey) allowGateways(ctx context.Context, list []networkingv1.NetworkPolicy, to []netip.AddrPort) error {
	rules := netpol.GatewayRules(to)
	patch, err := json.Marshal(map[string]any{"spec": map[string]any{"egress": rules}})
	if err != nil {
		return err
	}
	var first error
	for i, p := range list {
		if p.Name != netpol.GatewaysPolicy || reflect.DeepEqual(p.Spec.Egress, rules) {
			continue
		}
		options := metav1.PatchOptions{FieldManager: standby.AgentService}
		patched, err := s.Policies.NetworkPolicies(p.Namespace).Patch(ctx, p.Name, types.MergePatchType, patch, options)
		if err != nil {
			first = cmp.Or(first, fmt.Errorf("update NetworkPolicy %s/%s: %w", p.Namespace, p.Name, err))
			continue
		}
		list[i] = *patched
	}
	return first
}
