//go:build e2e

package trust

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/federation/rest"
)

func TestRotationWithOlderRelease(t *testing.T) {
	released := filepath.Join(t.TempDir(), "hanse")
	_, err := suite.BuildRelease(t.Context(), released)
	must(t, err)
	w := raiseTriangle(t, [3]string{"--svid-ttl 1m"})
	eu, us := w.sites[0], w.sites[1]
	old, site := w.Using(released), &corner{Site: w.NewSite("old")}
	must(t, old.Join(t.Context(), site.Site))
	far, near := w.caller("far", site, eu), w.caller("near", us, eu)
	must(t, old.RaiseWorkloads(t.Context(), far, near))
	w.reaches(far)

	for line, says := range map[string]string{
		"keys rotate ca old":                                "upgrade",
		"ca request old":                                    "upgrade",
		"keys rotate ca us":                                 "at a restart: near",
		"keys rotate ca eu --dry-run -o json":               "cluster old runs an older release",
		"keys rotate ca us --dry-run -o json --compromised": "trusts the compromised key",
	} {
		out, err := w.Run(t.Context(), strings.Fields(line)...)
		if err != nil {
			out = err.Error()
		}
		if !strings.Contains(out, says) {
			t.Errorf("hanse %s: %s", line, out)
		}
	}
	site.app, w.sites = far, append(w.sites, site)
	stop := w.requests()
	w.run("keys rotate ca eu")
	expired := w.keyring(eu).Former[0].Until
	w.awaitCA(eu, func(c rest.ClusterCA) bool { return time.Now().After(expired) && len(c.Pending) == 1 })
	w.reaches(near)
	w.noneFailed(stop())
}
