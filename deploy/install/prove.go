package install

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/hanse-mesh/hanse/deploy/helm"
)

// crashLoop is the number of restarts after which a new proxy has failed.
const crashLoop = 2

// ProveProxy rolls a new proxy image out to the gateways, and waits until they are ready, before the agents inject it
// into applications' pods. A gateway is ready only when its Envoy runs with a certificate and a configuration, and
// the old pods serve until then.
func (i *Installer) ProveProxy(ctx context.Context, p Plan) error {
	canary, found := p.canary()
	if !found {
		return nil
	}
	agent, err := i.get(ctx, "Deployment", helm.Namespace, agentName)
	if err != nil || agent == nil {
		return err
	}
	image := fmt.Sprint(containerOf(canary.object)["image"])
	injection := variable(agent, "HANSE_INJECTION")
	if image == i.proven || injection == "" || strings.Contains(injection, strconv.Quote(image)) {
		return nil
	}
	if number(agent, "status", "availableReplicas") == 0 {
		return nil // No proxy starts without an agent, and this update may be its repair.
	}
	i.Say("trying image %s in %s before it is injected", image, canary.Name)
	step := Plan{Steps: []Step{canary}}
	if err := i.Apply(ctx, step); err != nil {
		return err
	}
	if err := i.WaitWhile(ctx, step, func() error { return i.crashing(ctx, canary, image) }); err != nil {
		return err
	}
	i.proven = image
	return nil
}

// canary returns the Deployment of the gateways, or without those that of the egress gateways.
func (p Plan) canary() (Step, bool) {
	for _, name := range []string{"hanse-gateway", "hanse-egress"} {
		for _, s := range p.Steps {
			if s.Kind == "Deployment" && s.Name == name && (s.Action == Change || s.Action == Keep) {
				return s, true
			}
		}
	}
	return Step{}, false
}

// crashing returns an error if a workload's pod with an image keeps exiting.
func (i *Installer) crashing(ctx context.Context, workload Step, image string) error {
	list, err := i.podsOf(ctx, workload.Namespace, workload.object.GetLabels()[labelComponent])
	for _, pod := range list {
		for _, c := range pod.Status.ContainerStatuses {
			if pod.Spec.Containers[0].Image == image && !c.Ready && c.RestartCount >= crashLoop {
				return fmt.Errorf("%w: image %s does not run a proxy: %s", ErrLate, image, whyNotReady(pod))
			}
		}
	}
	return err
}
