package ca

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/pki"
	"github.com/hanse-mesh/hanse/trust/bundle"
)

func rotatingKeyring(t testing.TB) Keyring {
	first, err := NewRoot(RootOptions{TrustDomain: "eu.acme", Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	r, err := (&WorkloadSigner{Authority: first}).Keyring().Begin(model.CAPublishing, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestOnlyACrossCertificateNamesASuccessor(t *testing.T) {
	r := rotatingKeyring(t)
	held, err1 := Keyring{Active: r.Active}.Sign("eu.acme", 1)
	active, err2 := r.Active.Authority()
	next, err3 := r.Next.Authority()
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	cross, err1 := active.Certify(next.Root(), time.Now())
	leaf, err2 := active.Issue(LeafRequest{PublicKey: next.Signer().Public(), SPIFFEID: "spiffe://eu.acme/web", TTL: time.Hour, Now: time.Now()})
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	for name, link := range map[string][]byte{"cross": cross, "leaf": leaf[0], "self-signed": next.Root(), "truncated": cross[:100]} {
		signed, unsigned := bundle.Sign(model.Bundle{TrustDomain: "eu.acme", Sequence: 2, Roots: next.Chain(), CrossCertificates: [][]byte{link}}, next.Signer())
		if _, err := bundle.Accept(&held, signed); unsigned != nil || (err == nil) != (name == "cross") {
			t.Errorf("%s: %v, %v", name, unsigned, err)
		}
	}
}

func FuzzParseKeyring(f *testing.F) {
	text, err := rotatingKeyring(f).Text()
	if err != nil {
		f.Fatal(err)
	}
	if _, err := ParseKeyring(text[:len(text)-100]); err == nil {
		f.Error("a truncated keyring is accepted")
	}
	f.Add(text)
	f.Fuzz(func(t *testing.T, text []byte) {
		r, err := ParseKeyring(text)
		if err != nil {
			return
		}
		_, _, _ = r.Status(), r.AgentChain(), r.Intermediates(time.Now())
		if _, err := r.Sign(r.Active.Certificate().URIs[0].Host, 1); err != nil {
			t.Errorf("an accepted keyring cannot sign: %v", err)
		}
	})
}

func TestApplicationsSubjectSaysOnlyWhatWasGranted(t *testing.T) {
	active, err := rotatingKeyring(t).Active.Authority()
	if err != nil {
		t.Fatal(err)
	}
	long := strings.Repeat("a", 63)
	for _, c := range []struct{ namespace, account, want string }{
		{"shop", "cart", "shop/cart"},
		{"sa", "sa", "sa/sa"},
		{"ns", "db.example.org", "ns/db.example.org"},
		{long, "one", long[:38] + ":" + fmt.Sprintf("%.12x", sha256.Sum256([]byte(long+"/one")))},
	} {
		chain, err := active.Issue(LeafRequest{
			PublicKey: active.key.Public(), SPIFFEID: model.WorkloadID("eu.acme", c.namespace, c.account), CommonName: "owner", Application: true, TTL: time.Hour, Now: time.Now(),
		})
		if err != nil {
			t.Fatal(err)
		}
		// Other sites' Envoys match the serial number, so it must not change.
		if got, want := certificate(chain[0]).Subject.String(), "SERIALNUMBER=506db92e2dc33ae0b1559de0,CN="+c.want+",O=Hanse"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestProxysSubject(t *testing.T) {
	const serial = "serialNumber=506db92e2dc33ae0b1559de0"
	s := &WorkloadSigner{Authority: fixture.Must(rotatingKeyring(t).Active.Authority()), Clock: clock.Real{}}
	c := model.WorkloadCertificate{Workload: "owner", SPIFFEID: model.WorkloadID("eu.acme", "sandbox", "app")}
	chain, _, err := s.Issue(fixture.CSR(fixture.Key()), c, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	leaf := certificate(chain[0])
	var got []string
	for _, a := range leaf.Subject.Names {
		got = append(got, fmt.Sprint(map[int]string{3: "CN=", 5: "serialNumber=", 10: "O="}[a.Type[3]], a.Value))
	}
	workload, _ := pki.Workload(leaf.Subject, leaf.Extensions)
	if workload != "owner" || strings.Join(got, " ") != "O=Hanse CN=sandbox/app "+serial {
		t.Errorf("workload %q, subject %q", workload, got)
	}
}

func TestInstallTriesTheChain(t *testing.T) {
	now, key := time.Now(), fixture.Key()
	for want, change := range map[string]func(root, own *x509.Certificate){
		"<nil>":            func(root, _ *x509.Certificate) { root.KeyUsage = 0 },
		"has no key usage": func(_, own *x509.Certificate) { own.KeyUsage = 0 },
		"does not verify":  func(root, _ *x509.Certificate) { root.PermittedURIDomains = []string{"us.acme"} },
	} {
		r := rotatingKeyring(t)
		r.NextStep = model.CARequested
		own := r.Next.Certificate()
		root := &x509.Certificate{Subject: pkix.Name{CommonName: "company"}, NotAfter: now.Add(time.Hour), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
		change(root, own)
		r, err := r.Install([][]byte{
			fixture.Must(x509.CreateCertificate(rand.Reader, own, root, own.PublicKey, key)), fixture.Must(x509.CreateCertificate(rand.Reader, root, root, key.Public(), key)),
		}, now)
		if !strings.Contains(fmt.Sprint(err), want) || len(r.Next.upstreamPath()) != 1 {
			t.Errorf("got %v, want %s and a path without the root", err, want)
		}
	}
}
