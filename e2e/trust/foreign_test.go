//go:build e2e

package trust

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/trust/foreign/foreigntest"
)

func TestForeign(t *testing.T) {
	if !wan.Inside() {
		// An ExternalService cannot have a loopback address, so this test runs in a network namespace.
		defer func(args []string) { os.Args = args }(os.Args)
		os.Args = []string{os.Args[0], "-test.v", "-test.run=^TestForeign$"}
		if code, err := wan.Enter(t.Context()); code != 0 || err != nil {
			t.Fatal(code, err)
		}
		return
	}
	w := raiseForeign(t)
	w.rejectsBadPolicies()
	w.connects()
	w.losesNothing("three foreign rotations", w.rotatePartner)
	w.losesNothing("bad endpoints and a restart", w.breakEndpoint)
	w.losesNothing("a rotation of the cluster's CA", w.rotateCluster)
	w.withdraws("an empty bundle", func() { w.publish() })
	w.shows("foreign-bundle-missing", "check")

	w.publish(w.ca)
	w.declare(fmt.Sprintf("endpoint: {url: %q, profile: https_web, roots: %q}", w.web.URL, foreigntest.PEM(w.web.Certificate().Raw)))
	w.withdraws("deletion", func() { w.shows("deleted", "delete", "foreigntrustdomain", "partner", "--yes") })

	w.declare(fmt.Sprintf("bundle: %q", "\ufeff"+strings.ReplaceAll(foreigntest.PEM(w.ca.Root.Raw), "\n", "\r\n")))
	w.withdraws("another root", func() { w.declare(fmt.Sprintf("bundle: %q", foreigntest.PEM(foreigntest.NewCA(t).Root.Raw))) })
}

func (w *foreignWorld) rejectsBadPolicies() {
	for domain, want := range map[string]string{"eu.trust.test": "cluster eu", "trust.test": "reserved", "later.trust.test": "reserved", "other.example": "a CA of trust domain"} {
		err := w.Apply(w.t.Context(), fmt.Sprintf("{kind: ForeignTrustDomain, name: bad, spec: {trustDomain: %s, bundle: %q}}", domain, foreigntest.PEM(w.ca.Root.Raw)))
		must(w.t, foreignHas(fmt.Sprint(err), want))
	}
}

func (w *foreignWorld) connects() {
	w.declare(fmt.Sprintf("endpoint: {url: 'https://%s', profile: https_spiffe, spiffeId: %q}, bundle: %q", w.spiffeEndpoint, foreignID, foreigntest.Bundle(w.t, 1, w.ca)))
	suite.Until(w.t, func() error { return foreignHas(fmt.Sprint(w.inward(w.client(false))), "status 403") })
	must(w.t, w.Apply(w.t.Context(), "{kind: ExportRule, name: shop, spec: {from: [eu], namespaces: [shop], to: ['spiffe://partner.example']}}"))
	suite.Until(w.t, w.bothWays)
	suite.Until(w.t, func() error { return foreignHas(fmt.Sprint(w.outward("impostor", "/")), "status 503") })
	w.shows("to "+w.eu.Gateway+"\n  send server name "+foreignSNI(local.HTTPPort)+", and expect "+foreignCart, "explain", "eu", "shop/cart:http")
	w.shows(foreignID, "explain", "eu/cart", "shop/billing")
	w.shows("foreign (fetched", "trust", "list", "--data-dir", w.Data(w.eu.AgentName()))
	metrics, err := local.Request(w.t.Context(), http.DefaultClient, http.MethodGet, "http://"+w.eu.Health+"/metrics")
	must(w.t, errors.Join(err, foreignHas(metrics, `hanse_foreign_bundle_age_seconds{trust_domain="partner.example"}`)))
}

// losesNothing sends requests in both directions during a change, on new connections and on open ones.
func (w *foreignWorld) losesNothing(what string, change func()) {
	kept, session, rounds := w.client(true), w.session(), 0
	ctx, stop := context.WithCancel(w.t.Context())
	var traffic sync.WaitGroup
	defer traffic.Wait()
	defer stop()
	traffic.Go(func() {
		for pace := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-pace {
			if err := errors.Join(w.bothWays(), w.inward(kept), foreignEcho(session)); err != nil {
				w.t.Errorf("%s: %v", what, err)
				return
			}
			rounds++
		}
		w.t.Logf("%s: %d requests, none failed", what, 4*rounds)
	})
	change()
}

// rotatePartner rotates as SPIRE does: it publishes a root, signs with it, and removes the old one.
func (w *foreignWorld) rotatePartner() {
	for range 3 {
		next := foreigntest.NewCA(w.t)
		w.publish(w.ca, next)
		suite.Until(w.t, func() error { return w.inward(w.clientAs(next.SVID("/billing"), false)) })
		old := w.svid.Swap(next.SVID("/billing"))
		// A further poll lets the handshakes with the old certificate finish.
		w.publish(w.ca, next)
		w.publish(next)
		w.ca = next
		suite.Until(w.t, func() error { return foreignFails(w.inward(w.clientAs(old, false))) })
	}
}

func (w *foreignWorld) breakEndpoint() {
	faults := foreigntest.Faults(w.t)
	faults["does not respond"] = func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	for want, handler := range faults {
		w.endpoint.Store(handler)
		w.shows(want, "check", "--only", "foreign-bundle-old")
	}
	must(w.t, w.Stop(w.eu.AgentName()))
	w.endpoint.Store(foreigntest.Respond(foreigntest.Bundle(w.t, 2, w.ca)))
	must(w.t, w.StartAgent(w.eu, ""))
	w.shows("sequence 2 is older", "check")
	w.shows("sequence 2 is older", "keys", "status")
	w.publish(w.ca)
}

// rotateCluster leaves the partner with the cluster's first root only.
func (w *foreignWorld) rotateCluster() {
	issuer := func() string { return string(w.session().ConnectionState().PeerCertificates[0].AuthorityKeyId) }
	before := issuer()
	_, err := w.Run(w.t.Context(), "keys", "rotate", "ca", "eu")
	must(w.t, err)
	suite.Until(w.t, func() error {
		if issuer() == before {
			return errors.New("the workload has a certificate of the old CA")
		}
		return nil
	})
	must(w.t, w.bothWays())
}

// withdraws checks that a change ends the trust of open connections, in both directions.
func (w *foreignWorld) withdraws(what string, change func()) {
	suite.Until(w.t, w.bothWays)
	kept, in := w.client(true), w.session()
	out, err := net.Dial("tcp", w.cart.Upstreams["lines.shop:80"])
	must(w.t, err)
	defer func() { _ = out.Close() }()
	must(w.t, errors.Join(w.inward(kept), w.outward("billing", "/"), foreignEcho(in), foreignEcho(out)))
	began := time.Now()
	change()
	suite.Until(w.t, func() error {
		return errors.Join(foreignFails(w.inward(kept)), foreignFails(w.outward("billing", "/")))
	})
	denied := time.Since(began)
	suite.Until(w.t, func() error { return errors.Join(foreignFails(foreignEcho(in)), foreignFails(foreignEcho(out))) })
	w.t.Logf("%s: HTTP denied after %.1fs, TCP closed after %.0fs", what, denied.Seconds(), time.Since(began).Seconds())
}

// publish serves a new bundle, and waits until the agent has it or has no root to ask with.
func (w *foreignWorld) publish(roots ...foreigntest.CA) {
	w.sequence++
	w.endpoint.Store(foreigntest.Respond(foreigntest.Bundle(w.t, w.sequence, roots...)))
	suite.Until(w.t, func() error {
		var keys rest.Keys
		must(w.t, w.Read(w.t.Context(), &keys, "keys", "status"))
		if b := keys.Foreign[0]; b.Sequence != w.sequence && len(b.Roots) > 0 {
			return fmt.Errorf("the agent has %+v", b)
		}
		return nil
	})
}

func foreignEcho(c net.Conn) error {
	if _, err := io.WriteString(c, "hello\n"); err != nil {
		return err
	}
	_ = c.SetReadDeadline(time.Now().Add(time.Minute))
	_, err := c.Read(make([]byte, 100))
	return err
}

func foreignFails(err error) error {
	if err == nil {
		return errors.New("it still succeeds")
	}
	return nil
}

func foreignHas(text, want string) error {
	if !strings.Contains(text, want) {
		return fmt.Errorf("no %q in: %s", want, text)
	}
	return nil
}
