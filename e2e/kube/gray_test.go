//go:build e2ekube

package kube

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hanse-mesh/hanse/e2e/incident"
	"github.com/hanse-mesh/hanse/e2e/kube/caller"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

const (
	// grayInterval is the time between two requests to a service.
	grayInterval = 50 * time.Millisecond
	// grayTimeout is the client's timeout.
	grayTimeout = 2 * time.Second
	// grayLasts is the duration of a fault. The service must have recovered from grayRecovered on.
	grayLasts, grayRecovered = 40 * time.Second, 25 * time.Second
)

// grayCase is a fault of a service's only pod in the first cluster.
type grayCase struct {
	service, labels, client string
	// domain is empty for requests through the ingress.
	domain string
	// fault is a setting of the sample application, as NAME/VALUE. The value 0 repairs it.
	fault string
}

var grayCases = []grayCase{
	{service: "errors", client: "meshed", domain: "cluster", fault: "failing/100"},
	{service: "overload", client: "meshed", domain: "cluster", fault: "capacity/10"},
	{service: "hang", labels: withoutSidecar, client: "meshed", domain: "clusterset", fault: "delay/1m"},
	{service: "plain", labels: withoutSidecar, client: "unmeshed", domain: "clusterset", fault: "failing/100"},
	{service: "public", labels: withoutSidecar, client: "unmeshed", fault: "failing/100"},
}

// services returns the service with the defaults, and its copy with shift: false.
func (c grayCase) services() []string { return []string{c.service, c.service + "-off"} }

// Requests leave a cluster whose pods are ready but fail, on every path and without a policy. Over a whole incident, no
// more of them fail than with shift: false.
func TestGrayFailures(t *testing.T) {
	s := labStage(t, 20*time.Minute)
	s.installIngress(t)
	s.label(t, capture.ModeEnabled)
	s.expectInjection(t)
	s.deployGray(t)
	for _, c := range grayCases {
		t.Run(c.service, func(t *testing.T) {
			t.Parallel()
			results := s.playGray(t, c)
			with, without := s.scoreGray(results[0]), s.scoreGray(results[1])
			t.Logf("%d of %d requests failed, and %d with shift: false", with.Failed, with.Requests, without.Failed)
			t.Logf("failures by second: %v; %d are timeouts", with.Failures, countTimeouts(results[0]))
			if 100*(with.Failed-without.Failed) > with.Requests {
				t.Error("worse than shift: false by over 1 % of the requests")
			}
			late := s.scoreGray(results[0][grayRecovered/grayInterval : grayLasts/grayInterval])
			if 100*late.Failed > 5*late.Requests || 100*late.Away < 40*late.Requests {
				t.Errorf("no recovery after %v: of %d requests, %d failed and %d were served by the other cluster",
					grayRecovered, late.Requests, late.Failed, late.Away)
			}
		})
	}
}

// deployGray starts the pods of all cases, and waits for them, so that none starts during an incident.
func (s *stage) deployGray(t *testing.T) {
	var all, off []string
	manifests := ""
	for _, c := range grayCases {
		off = append(off, c.services()[1])
		for _, name := range c.services() {
			all = append(all, name)
			manifests += app{name: name, labels: c.labels}.pod() + httpService(name, name)
		}
	}
	const noShift = `{kind: FailoverPolicy, name: %[1]s,
  spec: {namespace: %[1]s, services: %s, failover: [{from: "*", shift: false}]}}`
	must(t, s.applyDocuments(fmt.Sprintf(noShift, s.namespace, brief(off))))
	s.run(t, grayGateway())
	s.run(t, app{name: "meshed"}.pod()+app{name: "unmeshed", labels: withoutSidecar}.pod())
	must(t, s.each(func(m *member) error {
		if err := s.apply(m, manifests); err != nil {
			return err
		}
		for _, name := range all {
			if err := errors.Join(s.exportNamed(m, name), s.awaitReady(m, name)); err != nil {
				return err
			}
		}
		return nil
	}))
	s.run(t, "", "meshed", "unmeshed")
}

// grayGateway returns the Gateway public, whose ports 80 and 81 lead to the services of the case of that name.
func grayGateway() string {
	const route = `parentRefs: [{name: public, sectionName: %[1]s}],
  rules: [{backendRefs: [{name: %[1]s, port: 80}]}]`
	const gateway = `gatewayClassName: hanse,
  listeners: [{name: public, port: 80, protocol: HTTP}, {name: public-off, port: 81, protocol: HTTP}]`
	return gatewayManifest("Gateway", "public", gateway) +
		gatewayManifest("HTTPRoute", "public", fmt.Sprintf(route, "public")) +
		gatewayManifest("HTTPRoute", "public-off", fmt.Sprintf(route, "public-off"))
}

// awaitGray waits until the first cluster serves all requests to a case's services, and returns their addresses.
func (s *stage) awaitGray(t *testing.T, c grayCase) (addresses []string) {
	for i, name := range c.services() {
		address := fmt.Sprintf("%s.%s.svc.%s.local:80", name, s.namespace, c.domain)
		if c.domain == "" {
			address = fmt.Sprint(s.publicAddress(t), ":", 80+i)
		}
		addresses = append(addresses, address)
	}
	client := s.pod(c.client)
	client.awaitServed(t, addresses...)
	s.await(t, func() error {
		score := s.scoreGray(client.send(t, addresses, 2*time.Second))
		return equal("requests not served by the first cluster", score.Failed+score.Away, 0)
	})
	return addresses
}

// playGray plays an incident in both of its services at once, and returns the results of each from the fault on.
func (s *stage) playGray(t *testing.T, c grayCase) (results [2][]caller.Result) {
	addresses := s.awaitGray(t, c)
	const set = "sleep %.0f; wget -qO- --post-data= http://127.0.0.1:8080/%s;"
	setting, _, _ := strings.Cut(c.fault, "/")
	// The client may start later than this script, and must not take failures for part of its warm-up.
	begins := incident.WarmUp + 2*time.Second
	script := fmt.Sprintf(set+set, begins.Seconds(), c.fault, grayLasts.Seconds(), setting+"/0")
	var background errgroup.Group
	for _, name := range c.services() {
		background.Go(func() error {
			_, err := s.pod(name).exec("sh", "-ec", script)
			return err
		})
	}
	// A sidecar can refuse requests itself, so that the agent has nothing to shift.
	if c.labels == withoutSidecar {
		background.Go(func() error {
			suite.Sleep(s.ctx, begins+grayRecovered)
			return suite.Within(s.ctx, incident.Aftermath, func(ctx context.Context) error {
				return containing(fmt.Sprint(noFindings(ctx)), s.namespace+"/"+c.service+":80 go to "+s.second.Name)
			})
		})
	}
	all := s.pod(c.client).send(t, addresses, begins+grayLasts+incident.Aftermath)
	if err := background.Wait(); err != nil {
		t.Error(err)
	}
	for i, r := range all[2*incident.WarmUp/grayInterval:] {
		results[i%2] = append(results[i%2], r)
	}
	return results
}

// send sends requests to some addresses in turn, in an open loop.
func (p pod) send(t *testing.T, addresses []string, span time.Duration) []caller.Result {
	flags := []string{
		fmt.Sprint("--times=", int(span/grayInterval)),
		fmt.Sprint("--interval=", grayInterval/time.Duration(len(addresses))),
		fmt.Sprint("--concurrency=", 50*len(addresses)),
		fmt.Sprint("--timeout=", grayTimeout),
	}
	return p.try(t, append(flags, addresses...)...)
}

// countTimeouts tells a stalled machine from requests that went to the failing pod.
func countTimeouts(results []caller.Result) (count int) {
	for _, r := range results {
		if r.Latency >= grayTimeout {
			count++
		}
	}
	return count
}

// scoreGray scores consecutive requests from the first cluster.
func (s *stage) scoreGray(results []caller.Result) *incident.Score {
	scores := incident.Scores{}
	for i, r := range results {
		// A failed request has no region.
		scores.Add(s.first.Name, time.Duration(i)*grayInterval, r.Region)
	}
	return scores[s.first.Name]
}
