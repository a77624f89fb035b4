package xds

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/meter"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// A client's Envoy sees an error response, or a TCP connection that ends. The server's knows the reason, and who the client was.
func TestOutcomesAreCountedAtBothEnds(t *testing.T) {
	f := startFederation(t)
	eventually(t, "a request", expect(http.DefaultClient, "GET", f.url(), 200, ""))
	// This application listens on the second of its addresses, and the first attempt is no failure.
	eventually(t, "a connection", func() error { return echo(loopback(f.tcp)) })
	d, err := readMeter(f.envoys["server-0"], &meter.Meter{})
	if err != nil || slices.ContainsFunc(d.Outcomes, func(o model.OutcomeCount) bool { return o.TCP }) {
		t.Fatalf("while all is well: %+v, %v", d.Outcomes, err)
	}
	dead := loopback(freePort(t))
	for _, w := range f.far.Workloads {
		for i := range w.Ports {
			w.Ports[i].Target, w.Ports[i].Alternative = dead, ""
		}
	}
	for id := range f.envoys {
		if workload(f.far, id) != nil {
			f.push(f.far, id)
		}
	}
	meters, seen := map[string]*meter.Meter{}, map[model.Outcome]bool{}
	refused := model.Outcome{CallPair: model.CallPair{Service: "shop/payments", CallerIdentity: webID}, Inbound: true, Reason: model.OutcomeConnectionRefused, Detail: "nothing listens on " + dead}
	refusedTCP := refused
	// Envoy connects to the application before the client's handshake has ended.
	refusedTCP.TCP, refusedTCP.CallerIdentity = true, ""
	relayed := model.Outcome{CallPair: model.CallPair{Service: "shop/payments", ServingCluster: "beta"}, Reason: model.OutcomeError, Detail: "responded with status 503"}
	eventually(t, "the outcomes", func() error {
		_, _ = call(http.DefaultClient, "GET", f.url(), "")
		_ = echo(loopback(f.tcp))
		for id, p := range f.envoys {
			if meters[id] == nil {
				meters[id] = &meter.Meter{}
			}
			d, err := readMeter(p, meters[id])
			if err != nil {
				return err
			}
			for _, o := range d.Outcomes {
				seen[o.Outcome] = true
			}
		}
		if !seen[refused] || !seen[refusedTCP] || !seen[relayed] {
			return fmt.Errorf("only %+v", seen)
		}
		return nil
	})
}

// A denied TCP client fails its TLS handshake, which is no failure to its own Envoy.
func TestDeniedConnectionsAreCounted(t *testing.T) {
	f := startFederation(t)
	eventually(t, "a connection", func() error { return echo(loopback(f.tcp)) })
	workload(f.far, "server-0").Access = []snapshot.Access{{}, {Guard: authz.Guard{Closed: true}}}
	f.push(f.far, "server-0")
	var m meter.Meter
	var counted model.Count
	eventually(t, "a denial", func() error {
		if echo(loopback(f.tcp)) == nil {
			return errors.New("the connection is allowed")
		}
		return nil
	})
	eventually(t, "its outcome", func() error {
		d, err := readMeter(f.envoys["server-0"], &m)
		for _, o := range d.Outcomes {
			if o.TCP && o.Inbound && o.Service == "shop/payments" && o.Reason == model.OutcomeDenied {
				counted += o.Count
			}
		}
		if err != nil || counted != 1 {
			return errors.Join(err, fmt.Errorf("%d denials are counted", counted))
		}
		return nil
	})
}
