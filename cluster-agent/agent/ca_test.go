package agent

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/recorded"
	"github.com/hanse-mesh/hanse/trust/bundle"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/token"
)

func TestALostSiteCAIsNotReplaced(t *testing.T) {
	dir := t.TempDir()
	open := func() error {
		a := testParts(Config{DataDir: dir, SVIDTTL: time.Hour, Address: "127.0.0.1:7710"})
		a.member = model.Membership{Federation: "acme", Cluster: "eu", TrustDomain: "eu.acme", Incarnation: 1}
		return a.openSite(t.Context())
	}
	if err := open(); err != nil {
		t.Fatalf("a new site: %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, store.BundlesFile), []byte("[]"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := open(); err != nil {
		t.Fatalf("a restart: %v", err)
	}
	ca := filepath.Join(dir, store.CAFile)
	if err := os.Remove(ca); err != nil {
		t.Fatal(err)
	}
	if err := open(); err == nil || !strings.Contains(err.Error(), "backup") {
		t.Fatalf("the lost CA: %v", err)
	}
	// The epoch alone shows that the site has published a CA.
	if err := os.Rename(filepath.Join(dir, store.BundlesFile), filepath.Join(dir, store.EpochFile)); err != nil {
		t.Fatal(err)
	}
	if err := open(); err == nil || !strings.Contains(err.Error(), "'hanse leave eu'") || !strings.Contains(err.Error(), "'hanse trust forget eu.acme'") {
		t.Fatalf("without the bundles: %v", err)
	}
	if _, err := os.Stat(ca); !errors.Is(err, fs.ErrNotExist) {
		t.Fatal("a new CA was made")
	}
}

// A site that the first release has made lives for twenty years. Each day its agent is believed by the holder of a token of the first day, and by another site
// that hears of its bundle once a year.
func TestTheSitesCAIsRenewed(t *testing.T) {
	r := recorded.All(t)[0]
	a, now := assembleRecorded(t, r), clock.NewFake(r.At)
	a.clock, a.authority.siteCA.Clock = now, now
	withToken := identity.PinnedClientTLS(token.PinOf(a.authority.siteCA.Keyring().Active.First),
		identity.PinClock(now), identity.PinRenewed())
	heard, _ := a.core.OwnBundle()
	content, err := bundle.Parse(heard)
	other := identity.RootedClientTLS(func() ([][]byte, error) { return content.Roots, nil }, identity.PinClock(now))
	for day := 1; day <= 20*365 && err == nil; day++ {
		now.Advance(24 * time.Hour)
		if next, _ := a.core.OwnBundle(); day%365 == 0 && !bytes.Equal(next.Statement, heard.Statement) {
			content, err = bundle.Accept(&heard, next)
			heard = next
		}
		if a.authority.siteIdentity.Due(now.Now(), siteIdentityTTL*2/3) {
			err = errors.Join(err, a.assembleRotator(t.Context()))
		}
		own, _ := a.authority.siteIdentity.Get()
		certs, unread := x509.ParseCertificates(slices.Concat(own.Chain...))
		shown := tls.ConnectionState{PeerCertificates: certs}
		err = errors.Join(err, unread, withToken.VerifyConnection(shown), other.VerifyConnection(shown))
	}
	if err != nil {
		t.Errorf("%s: %v", now.Now(), err)
	}
}
