//go:build e2e

package trust

import (
	"path/filepath"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/federation/rest"
)

// A site and a proxy of the last release follow rotations, and the others follow that site's.
func TestRotationWithOlderRelease(t *testing.T) {
	released := filepath.Join(t.TempDir(), "hanse")
	_, err := suite.BuildRelease(t.Context(), released)
	must(t, err)
	w := raiseTriangleAround(t, released, [3]string{"--svid-ttl 1m"})
	eu, us := w.sites[0], w.sites[1]
	old, site := w.Using(released), &corner{Site: w.NewSite("old")}
	must(t, old.Join(t.Context(), site.Site))
	far, near := w.caller("far", site, eu), w.caller("near", us, eu)
	must(t, old.RaiseWorkloads(t.Context(), far, near))
	w.reaches(far)

	site.app, w.sites = far, append(w.sites, site)
	stop := w.requests()
	for _, name := range []string{"eu", "us", "old"} {
		w.run("keys rotate ca " + name)
	}
	w.awaitCA(eu, func(c rest.ClusterCA) bool { return c.Status.Step == model.CASettled })
	w.reaches(near)
	w.noneFailed(stop())

	// Without a token, the proxy must find its name in the stored certificate.
	w.Processes.Kill(near.Name)
	near.Token = ""
	must(t, old.StartWorkloadProxy(near), w.Await(t.Context(), near.Name, near.Health))
	w.reaches(near)
}
