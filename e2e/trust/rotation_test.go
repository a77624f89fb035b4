//go:build e2e

package trust

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/deploy/sample"
	"github.com/hanse-mesh/hanse/e2e/load"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/trust/ca"
)

var must = suite.Must

// triangle is a federation of three sites, each with a service of its name that sends requests to all three.
type triangle struct {
	*local.Federation
	t     *testing.T
	node  *local.Node
	sites []*corner
	// rate is the number of requests per second to each upstream.
	rate int
}

type corner struct {
	*local.Site
	flags []string
	app   *local.Workload
}

// raiseTriangle starts the sites eu, us and ap, with the flags for their agents.
func raiseTriangle(t *testing.T, flags [3]string) *triangle {
	return raiseTriangleAround(t, "", flags)
}

// raiseTriangleAround is raiseTriangle with a node of another binary, unless that is empty.
func raiseTriangleAround(t *testing.T, nodeBinary string, flags [3]string) *triangle {
	w, names := &triangle{Federation: suite.Federation(t, "trust.test"), t: t, rate: 2}, []string{"eu", "us", "ap"}
	w.node = w.NewNode("node", "eu")
	must(t, w.Using(cmp.Or(nodeBinary, w.Hanse)).RaiseNodes(t.Context(), w.node))
	must(t, w.Apply(t.Context(), `{kind: ExportRule, name: shop, spec: {from: ['*'], namespaces: [shop], to: ['*']}}`))
	for i, name := range names {
		s := &corner{Site: w.NewSite(name), flags: strings.Fields(flags[i])}
		s.app = w.Define(&local.Workload{Name: name + "-1", Site: name, Namespace: "shop", Service: name, Export: true, Upstreams: map[string]string{}})
		for _, to := range names {
			s.app.Upstreams[to+".shop:lines"], s.app.Upstreams[to+".shop:http"] = w.Ports.Address(), w.Ports.Address()
		}
		must(t, w.Join(t.Context(), s.Site, s.flags...))
		must(t, w.StartGateway(t.Context(), s.Site))
		must(t, w.RaiseWorkloads(t.Context(), s.app))
		w.sites = append(w.sites, s)
	}
	for _, s := range w.sites {
		w.reaches(s.app)
	}
	return w
}

func (w *triangle) run(line string) string {
	w.t.Helper()
	out, err := w.Run(w.t.Context(), strings.Fields(line)...)
	must(w.t, err)
	return out
}

// upstreamClient returns a client of an upstream. Each new TCP connection is a new mTLS handshake.
func upstreamClient(upstream, address string, keep bool) load.Client {
	switch {
	case strings.HasSuffix(upstream, ":http"):
		return sample.NewHTTPClient(address, keep)
	case keep:
		return sample.NewLineClient(address, 1<<30)
	}
	return sample.NewLineClient(address, 1)
}

func (w *triangle) reaches(from *local.Workload) {
	w.t.Helper()
	for upstream, address := range from.Upstreams {
		c := upstreamClient(upstream, address, false)
		suite.Until(w.t, func() error { _, err := c.Call(w.t.Context(), false); return err })
		c.Close()
	}
}

// requests sends POSTs and TCP lines between all sites, on new and kept connections, until the result is called.
func (w *triangle) requests() func() *load.Record {
	ctx, stop := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	var record load.Record
	for _, s := range w.sites {
		for upstream, address := range s.app.Upstreams {
			dial := func(keep bool) load.Client { return upstreamClient(upstream, address, keep) }
			running.Go(func() {
				load.Run(ctx, load.Config{Rate: w.rate, Timeout: 20 * time.Second, Kept: 1, PostEvery: 1, Dial: dial, Done: func(o load.Outcome) {
					if o.Err != "" {
						o.Err = s.Name + " to " + upstream + ": " + o.Err
					}
					record.Add(o)
				}})
			})
		}
	}
	return func() *load.Record { stop(); running.Wait(); return &record }
}

func (w *triangle) noneFailed(r *load.Record) {
	w.t.Helper()
	all := r.Between(time.Time{}, 0, nil)
	if w.t.Logf("%d of %d requests failed", all.Failed, all.Calls); all.Failed > 0 || all.Calls == 0 {
		w.t.Errorf("%+v", slices.DeleteFunc(r.Troubled(time.Time{}), func(o load.Outcome) bool { return o.Err == "" })[:min(all.Failed, 20)])
	}
}

func (w *triangle) keyring(s *corner) ca.Keyring {
	text, err := os.ReadFile(filepath.Join(w.Data(s.AgentName()), "ca.pem"))
	must(w.t, err)
	keys, err := ca.ParseKeyring(text)
	must(w.t, err)
	return keys
}

func (w *triangle) restart(s *corner, flags ...string) {
	w.Processes.Kill(s.AgentName())
	must(w.t, w.StartAgent(s.Site, "", append(flags, s.flags...)...))
}

// cutOff restarts an agent with a node's address at which nothing listens.
func (w *triangle) cutOff(s *corner) { w.restart(s, "--server", w.Ports.Address()) }

// killAt kills an agent as soon as it has stored a step. It polls without a pause, because a step may last for milliseconds.
func (w *triangle) killAt(s *corner, reached func(model.CAStatus) bool) {
	w.t.Helper()
	for deadline := time.Now().Add(time.Minute); !reached(w.keyring(s).Status()); {
		if time.Now().After(deadline) {
			w.t.Fatalf("the CA of %s stays at %+v", s.Name, w.keyring(s).Status())
		}
	}
	w.Processes.Kill(s.AgentName())
	w.t.Logf("killed the agent of %s in step %s", s.Name, w.keyring(s).Status().Step)
	w.restart(s)
}

// awaitCA waits until 'keys status' shows a site's CA in a state, and its connected proxies renewed.
func (w *triangle) awaitCA(s *corner, wanted func(rest.ClusterCA) bool) {
	w.t.Helper()
	suite.Until(w.t, func() error {
		var keys rest.Keys
		if err := w.Read(w.t.Context(), &keys, "keys", "status"); err != nil {
			return err
		}
		c := keys.CAs[slices.IndexFunc(keys.CAs, func(c rest.ClusterCA) bool { return string(c.Cluster) == s.Name })]
		if c.Status == nil || c.Status.Proxies < 2 || c.Status.Renewed < c.Status.Proxies || !wanted(c) {
			return fmt.Errorf("%+v: %+v", c, c.Status)
		}
		return nil
	})
}

// rotateWithKills rotates a CA, and kills its agent when it has made the key and when it has switched to it.
func (w *triangle) rotateWithKills(s *corner) {
	w.awaitCA(s, func(rest.ClusterCA) bool { return true })
	before := w.keyring(s).Status().Fingerprint
	ctx, stop := context.WithCancel(w.t.Context())
	var ordered sync.WaitGroup
	// The command may lose its response with the agent.
	ordered.Go(func() { _, _ = w.Run(ctx, "keys", "rotate", "ca", s.Name) })
	w.killAt(s, func(is model.CAStatus) bool { return is.Next != "" || is.Fingerprint != before })
	stop()
	ordered.Wait()
	w.killAt(s, func(is model.CAStatus) bool { return is.Fingerprint != before })
	w.awaitCA(s, func(c rest.ClusterCA) bool { return c.Status.Step == model.CARetiring })
}

// caller returns a workload that calls a site's service, with a token of the present CA.
func (w *triangle) caller(name string, in, to *corner) *local.Workload {
	token, err := w.WorkloadToken(w.t.Context(), in.Name, "--namespace", "shop", "--service-account", "web")
	must(w.t, err)
	return w.Define(&local.Workload{Name: name, Site: in.Name, Namespace: "shop", Token: token, Upstreams: map[string]string{to.Name + ".shop:lines": w.Ports.Address()}})
}

func TestRotation(t *testing.T) {
	w := raiseTriangle(t, [3]string{"--svid-ttl 1m", "--svid-ttl 1m", "--svid-ttl 1m"})
	eu, us, ap := w.sites[0], w.sites[1], w.sites[2]
	off, late := w.caller("off", eu, us), w.caller("late", eu, ap)
	must(t, w.RaiseWorkloads(t.Context(), off))
	w.KillWorkload(off)
	stop := w.requests()
	for _, round := range [][]*corner{{ap, eu, us}, {eu, ap}} {
		away, rotated := round[0], round[1:]
		w.cutOff(away)
		for _, s := range slices.Repeat(rotated, 3) {
			w.rotateWithKills(s)
		}
		for _, s := range rotated {
			w.awaitCA(s, func(c rest.ClusterCA) bool {
				return c.Status.Step == model.CASettled && slices.Equal(c.Pending, []model.ClusterName{model.ClusterName(away.Name)})
			})
			w.restart(s)
		}
		w.restart(away)
		for _, s := range w.sites {
			w.awaitCA(s, func(c rest.ClusterCA) bool { return len(c.Pending)+len(c.Rejecting) == 0 })
		}
	}
	must(t, w.RaiseWorkloads(t.Context(), off, late))
	w.reaches(off)
	w.reaches(late)
	w.noneFailed(stop())
	t.Log("\n" + w.run("keys status"))
	suite.Until(w.t, func() error { _, err := w.Run(t.Context(), "check"); return err })

	// A proxy whose token pins a retired root starts from its stored certificate.
	w.Processes.Kill(eu.AgentName())
	w.KillWorkload(late)
	must(t, w.StartWorkloadProxy(late))
	w.reaches(late)
}
