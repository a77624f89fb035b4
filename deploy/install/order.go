package install

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/hanse-mesh/hanse/deploy/helm"
)

// ApplyInOrder is Apply, except that egress pods are replaced only once all others are, for which it waits up to patience.
//
// Only an agent takes an ending egress pod out of the EndpointSlices of imported services. The pods of the first release do not wait for that: they refuse
// connections if they end while the agents hand over, or while kube-proxy is busy with other pods. And agents that do not start leave the egress as it is.
func (i *Installer) ApplyInOrder(ctx context.Context, p Plan, patience time.Duration) error {
	// A webhook that is turned off goes first: the new agents do not serve it.
	unwanted := func(s Step) bool { return s.Kind == webhookKind && s.Action == Remove }
	if err := i.Apply(ctx, p.only(unwanted)); err != nil {
		return err
	}
	p = p.only(func(s Step) bool { return !unwanted(s) })
	if patience > 0 {
		proving, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		if err := i.ProveProxy(proving, p); err != nil {
			return err
		}
	}
	if patience == 0 || !slices.ContainsFunc(p.Steps, Step.replacesEgress) {
		return i.Apply(ctx, p)
	}
	// What is removed may be in use by the egress pods that are there.
	late := func(s Step) bool { return s.replacesEgress() || s.Action == Remove }
	early := p.only(func(s Step) bool { return !late(s) })
	if err := i.Apply(ctx, early); err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := i.Wait(waiting, early); err != nil {
		return err
	}
	if err := i.awaitOldEgress(ctx); err != nil {
		return err
	}
	return i.Apply(ctx, p.only(late))
}

// reattachTime is the time that a proxy of the first release may need to find the next agent: its first dial can go to the pod that has gone, and takes 20 s.
const reattachTime = 30 * time.Second

// awaitOldEgress gives egress pods of the first release the time to attach to the new agent, which keeps them until nobody is led to them. They are told by
// the lack of an annotation that all later charts give them.
func (i *Installer) awaitOldEgress(ctx context.Context) error {
	egress, err := i.get(ctx, "Deployment", helm.Namespace, "hanse-egress")
	if err != nil || egress == nil {
		return err
	}
	if _, newer, _ := unstructured.NestedString(egress.Object, "spec", "template", "metadata", "annotations", "cluster-autoscaler.kubernetes.io/safe-to-evict"); newer {
		return nil
	}
	i.Say("hanse-egress runs the first release: waiting %s for its pods to find the new agent", reattachTime)
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-i.Clock.After(reattachTime):
		return nil
	}
}

func (s Step) replacesEgress() bool {
	return s.Action == Change && s.Kind == "Deployment" && s.object.GetLabels()[labelComponent] == "egress"
}

// only returns a plan with some of the steps, in their order.
func (p Plan) only(keep func(Step) bool) Plan {
	return Plan{Steps: slices.DeleteFunc(slices.Clone(p.Steps), func(s Step) bool { return !keep(s) })}
}
