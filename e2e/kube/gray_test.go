//go:build e2ekube

package kube

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/kube/caller"
	"github.com/hanse-mesh/hanse/e2e/load"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// Requests leave a cluster whose pods are ready but fail, on every path and without a policy.
func TestGrayFailures(t *testing.T) {
	s := labStage(t, 20*time.Minute)
	s.installIngress(t)
	s.label(t, capture.ModeEnabled)
	s.expectInjection(t)
	cases := []struct{ service, labels, client, domain, fault string }{
		{"errors", "", "meshed", "cluster", "failing/100"},
		{"overload", "", "meshed", "cluster", "capacity/10"},
		{"hang", withoutSidecar, "meshed", "clusterset", "delay/1m"},
		{"plain", withoutSidecar, "unmeshed", "clusterset", "failing/100"},
		{"public", withoutSidecar, "unmeshed", "", "failing/100"},
	}
	for _, c := range cases {
		must(t, s.each(func(m *member) error {
			return errors.Join(s.apply(m, app{name: c.service, labels: c.labels}.pod()+httpService(c.service, c.service)), s.exportNamed(m, c.service))
		}))
	}
	// A Service as a backend would mean this cluster alone.
	gateway := strings.Replace(publicGateway("public", 80), "backendRefs: [{", "backendRefs: [{group: multicluster.x-k8s.io, kind: ServiceImport, ", 1)
	s.run(t, app{name: "meshed"}.pod()+app{name: "unmeshed", labels: withoutSidecar}.pod()+gateway, "meshed", "unmeshed")
	for _, c := range cases {
		t.Run(c.service, func(t *testing.T) {
			t.Parallel()
			address := fmt.Sprintf("%s.%s.svc.%s.local:80", c.service, s.namespace, c.domain)
			if c.domain == "" {
				address = s.publicAddress(t) + ":80"
			}
			s.run(t, "", c.service)
			client := s.pod(c.client)
			client.awaitServed(t, address)
			s.await(t, func() error { return equal("percent served at home", served(client.send(t, address, 5), s.first), 100) })
			s.pod(c.service).sh(t, "wget -qO- --post-data= http://127.0.0.1:8080/"+c.fault)
			first := client.send(t, address, 60)
			t.Log("95 % succeed after", load.TimeToRecover(50*time.Second, time.Minute, func(after, span time.Duration) float64 {
				return served(first[after*grayRate/time.Second:][:span*grayRate/time.Second], s.members...)
			}))
			s.await(t, func() error {
				results := client.send(t, address, 30)
				home, away := served(results, s.first), served(results, s.second)
				t.Logf("then %.1f %% succeed, and %.1f %% in the other cluster", home+away, away)
				return suite.Expect(home+away >= 98 && away >= 40, "%.1f %% are served at home and %.1f %% away", home, away)
			})
			s.await(t, func() error {
				return containing(fmt.Sprint(noFindings(s.ctx)), s.namespace+"/"+c.service+":80 go to "+s.second.Name)
			})
		})
	}
}

// grayRate is each client's requests per second.
const grayRate = 20

// send sends requests for some seconds, in an open loop.
func (p pod) send(t *testing.T, address string, seconds int) []caller.Result {
	return p.try(t, fmt.Sprint("--times=", grayRate*seconds), fmt.Sprint("--interval=", time.Second/grayRate), "--concurrency=50", "--timeout=2s", address)
}

// served returns the percentage of the requests that succeeded in some clusters.
func served(results []caller.Result, by ...*member) float64 {
	n := 0
	for _, r := range results {
		if r.Err == "" && slices.ContainsFunc(by, func(m *member) bool { return m.Name == r.Region }) {
			n++
		}
	}
	return 100 * float64(n) / float64(len(results))
}
