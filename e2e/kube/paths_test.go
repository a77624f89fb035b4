//go:build e2ekube

package kube

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/e2e/kube/caller"
	"github.com/hanse-mesh/hanse/e2e/scenario"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// Every kind of guard holds at injected sidecars, for plain pods and at an ingress. For requests that pass no Envoy, the policy's status and check say so.
func TestGuardsOnThePathsOfPods(t *testing.T) {
	scenario.Guards(t, podSite{labStage(t, 20*time.Minute)})
}

// podSite is a scenario.Site. All its pods are in the first cluster, except the client named far.
type podSite struct{ *stage }

func (s podSite) Deploy(t *testing.T) (string, []scenario.Entry) {
	s.installIngress(t)
	s.label(t, capture.ModeEnabled)
	s.expectInjection(t)
	client := func(name, labels string) string {
		return app{name: name, labels: labels, script: "exec /sample caller --listen=:8090"}.pod()
	}
	must(t, s.permit(s.first), s.apply(s.second, client("far", withoutSidecar)))
	s.run(t, client("near", withoutSidecar)+client("meshed", "")+publicGateway("judge", 80))
	for service, labels := range map[string]string{"injected": "", "plain": withoutSidecar, "judge": withoutSidecar} {
		s.run(t, app{name: service, labels: labels}.pod()+httpService(service, service))
		must(t, s.exportNamed(s.first, service))
	}
	s.run(t, "", "near", "meshed", "injected", "plain", "judge")
	entry := func(client, service, domain string, proxies int, gap string) scenario.Entry {
		address := fmt.Sprintf("%s.%s.svc.%s.local:80", service, s.namespace, domain)
		return scenario.Entry{Name: client + " to " + address, Client: client, Address: address, Service: service, Proxies: proxies, Gap: gap}
	}
	ingress := s.publicAddress(t)
	must(t, s.awaitRollouts(s.first))
	return s.namespace, []scenario.Entry{
		entry("meshed", "injected", "cluster", 1, ""),
		entry("near", "injected", "cluster", 1, ""),
		entry("far", "injected", "clusterset", 1, ""),
		entry("meshed", "plain", "clusterset", 2, ""),
		entry("near", "plain", "clusterset", 2, ""),
		entry("far", "plain", "clusterset", 2, ""),
		entry("near", "plain", "cluster", 0, "policy-bypassed"),
		{Name: "an ingress", Client: "far", Address: ingress + ":80", Proxies: 2},
	}
}

func (podSite) KeySources(namespace string) (out []string) {
	for _, service := range []string{"injected", "plain"} {
		out = append(out, service+"."+namespace+".svc.cluster.local", service+"."+namespace+".svc.clusterset.local")
	}
	return out
}

func (s podSite) Send(client string, requests []caller.Call) ([]caller.Outcome, error) {
	if err := context.Cause(s.ctx); err != nil {
		return nil, errors.Join(suite.ErrFinal, err)
	}
	if client == "far" {
		return s.tell(s.second, client, requests)
	}
	return s.tell(s.first, client, requests)
}

func (s podSite) Enforce(t *testing.T, kind, name, target, spec string) (string, func()) {
	resource := policyResource(strings.Replace(strings.ToLower(kind)+"s", "policys", "policies", 1))
	s.run(t, manifest("policy.hanse.dev/v1", kind, name, "spec: {target: {"+target+"}, "+spec+"}"))
	conditions := []string{"Programmed=True"}
	if strings.Contains(target, "plain") {
		conditions = append(conditions, "Bypassed=True", "cluster.local", "/plain in "+s.first.Name)
	}
	told, err := s.awaitObject(s.first, resource, name, conditions...)
	must(t, err)
	return told, func() {
		must(t, s.first.Dynamic.Resource(resource).Namespace(s.namespace).Delete(s.ctx, name, metav1.DeleteOptions{}))
	}
}

func (s podSite) Hanse(args ...string) (string, error) {
	out, err := world.lab.Federation.CLI(s.ctx, args...)
	if s.ctx.Err() != nil {
		err = errors.Join(suite.ErrFinal, context.Cause(s.ctx))
	}
	return string(out), err
}

func (s podSite) ReplaceAgents(t *testing.T) {
	must(t, s.each(func(m *member) error { return m.roll(s.ctx, "agent") }))
}
