//go:build e2e

package matrix

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// steadySpan is how long calls must have been answered as before for the state to be steady.
const steadySpan = 2 * time.Second

// whole checks that every process is ready and that the nodes agree.
func (w *world) whole(ctx context.Context) error {
	for _, name := range order {
		s := w.sites[name]
		for _, address := range []string{s.node.Health, s.agent.Health} {
			if err := s.host.Ready(ctx, address); err != nil {
				return fmt.Errorf("%s in %s: %w", address, name, err)
			}
		}
		for _, p := range s.proxies {
			if err := s.host.Ready(ctx, p.health); err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
		}
	}
	var st rest.Status
	if err := w.Read(ctx, &st, "status"); err != nil {
		return err
	}
	if st.Leader == "" {
		return fmt.Errorf("no leader")
	}
	for _, n := range st.Nodes {
		if !n.Alive {
			return fmt.Errorf("%s is not alive", n.Name)
		}
	}
	return w.offered(ctx)
}

// offered checks that the federation knows every workload as ready.
func (w *world) offered(ctx context.Context) error {
	var list rest.List[rest.ServiceView]
	if err := w.Read(ctx, &list, "service", "list"); err != nil {
		return err
	}
	want := map[string]uint32{"us": 3, "ap": 2}
	for _, service := range list.Items {
		for _, o := range service.Offers {
			if ready, _ := o.Ready(); uint32(ready) == want[string(o.Cluster)] {
				delete(want, string(o.Cluster))
			}
		}
	}
	if len(want) > 0 {
		return fmt.Errorf("not offered as it should be: %v", want)
	}
	return nil
}

// gatewaysWell checks that the callers' Envoy finds every gateway healthy.
func (w *world) gatewaysWell(ctx context.Context) error {
	text, err := suite.Get(ctx, suite.Socket(filepath.Join(w.Data("web-eu"), "envoy"), 2*time.Second), "http://envoy/clusters?filter=cart")
	if err != nil {
		return err
	}
	seen := 0
	for _, line := range strings.Split(text, "\n") {
		at, flags, ok := strings.Cut(line, "::health_flags::")
		if !ok {
			continue
		}
		seen++
		if flags != "healthy" {
			return fmt.Errorf("%s is %s", at, flags)
		}
	}
	if seen < 3*len(Protocols) {
		return fmt.Errorf("the callers' Envoy knows %d gateways, want %d", seen, 3*len(Protocols))
	}
	return nil
}

// awaitSteady waits until everything is as it was before the first fault.
func (w *world) awaitSteady(ctx context.Context) error {
	return fleet.Eventually(ctx, 2*time.Minute, func() error {
		if err := w.callsSteady(); err != nil {
			return err
		}
		if err := w.whole(ctx); err != nil {
			return err
		}
		return w.gatewaysWell(ctx)
	})
}

// callsSteady checks that the latest calls were all answered, quickly, by the second region.
func (w *world) callsSteady() error {
	// The latest two seconds may hold calls that are still under way.
	since := time.Now().Add(-callTimeout - steadySpan)
	c := w.record.Between(since, steadySpan, nil)
	expected := rate() * int(steadySpan/time.Second)
	switch {
	case c.Calls < expected*9/10:
		return fmt.Errorf("%s: %d calls in %s, want %d", w.protocol, c.Calls, steadySpan, expected)
	case c.Failed > 0 || c.Slow > 0 || c.Regions["us"] != c.Calls:
		return fmt.Errorf("%s: %s", w.protocol, c)
	}
	return nil
}
