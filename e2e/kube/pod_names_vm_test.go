//go:build e2ekube

package kube

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

// vmSite is a site on one VM that has joined the lab's federation.
type vmSite struct {
	*local.Federation
	site *local.Site
	// files has the VM's /etc.
	files string
}

func (n namedPods) joinVM(t *testing.T) vmSite {
	// The lab's agents would refuse a new CA under the name of an earlier test's site.
	name := "vm-" + n.namespace
	vm, err := world.lab.StartVM(n.ctx, name)
	must(t, err)
	t.Cleanup(vm.Close)
	dir, err := local.NewFolder("hanse-vm-")
	must(t, err)
	t.Cleanup(func() { must(t, dir.Remove()) })
	// suite.Federation would end all processes that this program has started, also the clusters.
	f, err := suite.NewFederation("lab.test", dir.Path)
	must(t, err)
	t.Cleanup(func() {
		f.Processes.KillStarted()
		if t.Failed() {
			t.Log(f.LastOutput())
		}
	})
	v := vmSite{site: vm.Site(name), files: f.Data("files")}
	private, err := suite.PrivateFiles(v.files, "127.0.0.1 localhost\n")
	must(t, err)
	v.Federation, err = suite.Wrapped(f.On(vm.Host), "private", private)
	must(t, err)
	token, err := world.lab.Federation.CLI(n.ctx, "token", "create", "cluster", v.site.Name)
	must(t, err, v.StartAgent(v.site, strings.TrimSpace(string(token))))
	t.Cleanup(func() {
		_, err := world.lab.Federation.CLI(world.ctx, "cluster", "remove", v.site.Name, "--wait", "0")
		must(t, err)
	})
	must(t, v.Await(n.ctx, v.site.AgentName(), v.site.Health))
	return v
}

// servesVMs sends requests from a VM, in both ways in which it reaches virtual IPs.
func (n namedPods) servesVMs(t *testing.T) {
	v := n.joinVM(t)
	for _, mode := range []string{"capture", "vips"} {
		token, err := suite.ProxyToken(n.ctx, v.Federation, v.site.Name, "", false)
		health := v.site.Host.At(7720)
		must(t, err, v.StartProxy(mode, health, token, "--"+mode, "--locality", v.site.Region, "--drain-time", "0s"))
		must(t, v.Await(n.ctx, mode, health))
		var address string
		n.await(t, func() (err error) {
			if mode == "capture" {
				address, err = suite.InHosts(v.files, n.host("db-0"))
			} else {
				name := strings.TrimSuffix(n.host("db-0"), ".svc.clusterset.local")
				address, err = suite.VIP(n.ctx, v.Federation, v.site.Name, name)
			}
			return err
		})
		v.awaitPod(n.ctx, t, address, "db-0")
		n.replace(t, "db-0")
		v.awaitPod(n.ctx, t, address, "db-0")
		must(t, v.Stop(mode))
	}
}

// awaitPod waits until an address serves the VM. Any other pod's response is final.
func (v vmSite) awaitPod(ctx context.Context, t *testing.T, address, want string) {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DialContext: v.site.Host.Dial, DisableKeepAlives: true}}
	must(t, suite.Wait(ctx, func(ctx context.Context) error {
		body, err := local.Request(ctx, client, http.MethodGet, "http://"+address+":8080/")
		if err == nil && !strings.Contains(body, want) {
			t.Fatalf("the response for %s is %s", want, body)
		}
		return err
	}))
}
