package install

import (
	"context"
	"slices"
	"time"
)

// ApplyInOrder is Apply, except that egress pods are replaced only once all others are, for which it waits up to patience.
//
// Only an agent takes an ending egress pod out of the EndpointSlices of imported services. Without one,
// the pod stops waiting for that and refuses connections. And agents that do not start leave the egress as it is.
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
	return i.Apply(ctx, p.only(late))
}

func (s Step) replacesEgress() bool {
	return s.Action == Change && s.Kind == "Deployment" && s.object.GetLabels()[labelComponent] == "egress"
}

// only returns a plan with some of the steps, in their order.
func (p Plan) only(keep func(Step) bool) Plan {
	return Plan{Steps: slices.DeleteFunc(slices.Clone(p.Steps), func(s Step) bool { return !keep(s) })}
}
