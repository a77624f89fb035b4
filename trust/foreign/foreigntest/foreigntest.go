// Package foreigntest owns a SPIFFE trust domain for tests, built from go-spiffe and the standard library only.
package foreigntest

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/spiffebundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
)

// Domain is the trust domain of every CA.
const Domain = "partner.example"

// CA is an RSA root.
type CA struct {
	Root *x509.Certificate
	key  *rsa.PrivateKey
	t    testing.TB
}

func must(t testing.TB, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// NewCA returns a root that is valid from 2000 to 2100.
func NewCA(t testing.TB) CA {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	return CA{key: key, t: t}.With(func(*x509.Certificate) {})
}

// With returns a root with the same key and an edited certificate.
func (a CA) With(edit func(*x509.Certificate)) CA {
	c := &x509.Certificate{
		Subject: pkix.Name{Organization: []string{"Partner"}}, URIs: []*url.URL{{Scheme: "spiffe", Host: Domain}},
		NotBefore: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), NotAfter: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	edit(c)
	a.Root = a.sign(c, c, a.key)
	return a
}

func (a CA) sign(template, parent *x509.Certificate, key *rsa.PrivateKey) *x509.Certificate {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), a.key)
	must(a.t, err)
	c, err := x509.ParseCertificate(der)
	must(a.t, err)
	return c
}

// SVID issues an identity for a path.
func (a CA) SVID(path string) *x509svid.SVID {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(a.t, err)
	id := spiffeid.RequireFromString("spiffe://" + Domain + path)
	leaf := &x509.Certificate{URIs: []*url.URL{id.URL()}, NotBefore: a.Root.NotBefore, NotAfter: a.Root.NotAfter, KeyUsage: x509.KeyUsageDigitalSignature}
	return &x509svid.SVID{ID: id, Certificates: []*x509.Certificate{a.sign(leaf, a.Root, key)}, PrivateKey: key}
}

// PEM encodes a certificate.
func PEM(der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// Bundle returns a SPIFFE bundle with a refresh hint of one second.
func Bundle(t testing.TB, sequence uint64, roots ...CA) string {
	b := spiffebundle.New(spiffeid.RequireTrustDomainFromString(Domain))
	b.SetSequenceNumber(sequence)
	b.SetRefreshHint(time.Second)
	for _, a := range roots {
		b.AddX509Authority(a.Root)
	}
	data, err := b.Marshal()
	must(t, err)
	return string(data)
}

// Respond returns a handler with a fixed body.
func Respond(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }
}

// Faults returns bad successors of a bundle with a sequence from 2 to 98, by a part of the error that each must cause.
func Faults(t testing.TB) map[string]http.HandlerFunc {
	other := NewCA(t)
	good := Bundle(t, 99, other)
	with := func(edit func(*x509.Certificate)) http.HandlerFunc { return Respond(Bundle(t, 99, other.With(edit))) }
	return map[string]http.HandlerFunc{
		"redirects more than": http.RedirectHandler("/", http.StatusFound).ServeHTTP,
		"not https":           func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "http://"+r.Host, http.StatusFound) },
		"status 503":          func(w http.ResponseWriter, _ *http.Request) { http.Error(w, good, http.StatusServiceUnavailable) },
		"invalid character":   Respond("<html>Sign in</html>"),
		"unexpected end":      Respond(good[:len(good)/2]),
		"is missing":          Respond("{}"),
		"no key has the use":  Respond(strings.ReplaceAll(good, "x509-svid", "sig")),
		"262144 bytes":        Respond(good + strings.Repeat(" ", 256<<10)),
		"sequence 1 is older": Respond(Bundle(t, 1, other)),
		"expired at":          with(func(c *x509.Certificate) { c.NotAfter = c.NotBefore.Add(time.Hour) }),
		"valid yet":           with(func(c *x509.Certificate) { c.NotBefore = time.Now().Add(10 * time.Minute) }),
		"other.example":       with(func(c *x509.Certificate) { c.URIs[0].Host = "other.example" }),
		"not a CA":            with(func(c *x509.Certificate) { c.IsCA = false }),
	}
}
