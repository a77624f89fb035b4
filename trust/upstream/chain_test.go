package upstream

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/internal/fixture"
)

const domain = "eu.example.org"

var now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

type cert = x509.Certificate

type authority struct {
	*cert
	key crypto.Signer
}

// issue certifies a CA; the zero authority makes a root.
func (a authority) issue(name string, key crypto.Signer, change func(*cert)) authority {
	c := &cert{Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-time.Hour), NotAfter: now.Add(time.Hour), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	if change != nil {
		change(c)
	}
	if a.cert == nil {
		a = authority{c, key}
	}
	return authority{fixture.Must(x509.ParseCertificate(fixture.Must(x509.CreateCertificate(rand.Reader, c, a.cert, key.Public(), a.key)))), key}
}

func encode(list ...authority) (out string) {
	for _, a := range list {
		out += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.Raw}))
	}
	return out
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestChainAcceptsAnyOrderAndEncoding(t *testing.T) {
	root := authority{}.issue("root", fixture.Must(rsa.GenerateKey(rand.Reader, 2048)), func(c *cert) { c.PermittedURIDomains = []string{".example.org"} })
	former := authority{}.issue("root", root.key, func(c *cert) { c.NotAfter = now })
	issuing := root.issue("issuing", fixture.Key(), func(c *cert) { c.MaxPathLen = 1 })
	own := issuing.issue("own", fixture.Key(), func(c *cert) { c.MaxPathLenZero, c.URIs = true, []*url.URL{{Scheme: "spiffe", Host: domain}} })
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 5).Draw(t, "certificates")
		text := encode(rapid.Permutation([]authority{own, issuing, root, former, own}[:n]).Draw(t, "order")...)
		windows := strings.ReplaceAll(text, "\n", "\r\n")
		text = rapid.SampledFrom([]string{
			text, "subject=own\n" + text, strings.ReplaceAll(text, "-\n-", "--"), strings.ReplaceAll(windows, "-----BEGIN", "\uFEFF-----BEGIN"),
			"\xff\xfe" + strings.Join(strings.Split(windows, ""), "\x00") + "\x00",
		}).Draw(t, "text")
		got, err := Chain([]byte(text), own.key.Public(), domain, now)
		if !slices.EqualFunc(got, [][]byte{own.Raw, issuing.Raw, root.Raw}[:min(n, 3)], bytes.Equal) {
			t.Fatalf("got %d certificates, %v", len(got), err)
		}
	})
	if _, err := Chain(own.Raw, own.key.Public(), domain, now); err != nil {
		t.Errorf("DER: %v", err)
	}
	wrap := func(class, tag int, parts ...[]byte) []byte {
		return fixture.Must(asn1.Marshal(asn1.RawValue{Class: class, Tag: tag, IsCompound: true, Bytes: slices.Concat(parts...)}))
	}
	signedData := wrap(0, asn1.TagSequence, []byte{2, 1, 1}, wrap(0, asn1.TagSet), wrap(0, asn1.TagSequence), wrap(2, 0, issuing.Raw, own.Raw), wrap(0, asn1.TagSet))
	p7b := wrap(0, asn1.TagSequence, fixture.Must(asn1.Marshal(asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 2})), wrap(2, 0, signedData))
	for _, file := range [][]byte{p7b, pem.EncodeToMemory(&pem.Block{Type: "PKCS7", Bytes: p7b})} {
		if got, err := Chain(file, own.key.Public(), domain, now); len(got) != 2 {
			t.Errorf("PKCS #7: got %d certificates, %v", len(got), err)
		}
	}
}

func TestChainRejects(t *testing.T) {
	key := fixture.Key()
	chain := func(above, own func(*cert)) string {
		root := authority{}.issue("root", fixture.Key(), above)
		return encode(root.issue("own", key, own), root)
	}
	subjects := fixture.Must(asn1.Marshal(pkix.Name{Organization: []string{"Corp"}}.ToRDNSequence()))
	for _, tag := range []byte{0xa4, 0x30, 0xa0, 0x30} {
		subjects = append([]byte{tag, byte(len(subjects))}, subjects...)
	}
	good, stranger := chain(nil, nil), encode(authority{}.issue("root", fixture.Key(), nil))
	for want, text := range map[string]string{
		`"CN=root" expired`:      chain(func(c *cert) { c.NotAfter = now }, nil),
		"not valid before":       chain(nil, func(c *cert) { c.NotBefore = now.Add(10 * time.Minute) }),
		"another trust domain":   chain(nil, func(c *cert) { c.URIs = []*url.URL{{Scheme: "spiffe", Host: "us"}} }),
		"is not a CA":            chain(nil, func(c *cert) { c.IsCA = false }),
		"keyCertSign":            chain(nil, func(c *cert) { c.KeyUsage = x509.KeyUsageCRLSign }),
		"path length 0":          chain(func(c *cert) { c.MaxPathLenZero = true }, nil),
		"forbid mTLS":            chain(func(c *cert) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }, nil),
		"permit the URI domain":  chain(func(c *cert) { c.PermittedURIDomains = []string{"example.org"} }, nil),
		"forbid spiffe://":       chain(nil, func(c *cert) { c.ExcludedURIDomains = []string{".org"} }),
		"workloads' subjects":    chain(func(c *cert) { c.ExtraExtensions = []pkix.Extension{{Id: []int{2, 5, 29, 30}, Value: subjects}} }, nil),
		"bytes, more than 8192":  chain(nil, func(c *cert) { c.OCSPServer = []string{strings.Repeat("x", maxCertificate)} }),
		"self-signed":            encode(authority{}.issue("own", key, nil)),
		"another key":            stranger,
		"did not sign":           good + stranger,
		"6 certificates":         good + chain(nil, nil) + chain(nil, nil),
		"more than 262144 bytes": good + strings.Repeat(" ", MaxText),
		"block 2 is truncated":   good[:len(good)-40],
		"block 1 is truncated":   good[:100] + "\n" + good,
		"CERTIFICATE REQUEST":    strings.ReplaceAll(good, "CERTIFICATE", "CERTIFICATE REQUEST"),
		"no certificate":         "<html>",
	} {
		_, err := Chain([]byte(text), key.Public(), domain, now)
		wantError(t, err, want)
	}
}

func FuzzChain(f *testing.F) {
	// The key is fixed, because the fuzzer's processes share the seeds.
	key := fixture.Must(ecdsa.ParseRawPrivateKey(elliptic.P256(), bytes.Repeat([]byte{1}, 32)))
	root := authority{}.issue("root", fixture.Key(), nil)
	own := root.issue("own", key, func(c *cert) { c.PermittedURIDomains = []string{domain} })
	f.Add([]byte(encode(root, own)))
	f.Add(own.Raw)
	f.Fuzz(func(t *testing.T, text []byte) {
		chain, err := Chain(text, key.Public(), domain, now)
		if err != nil {
			return
		}
		certs := fixture.Must(x509.ParseCertificates(slices.Concat(chain...)))
		if !key.PublicKey.Equal(certs[0].PublicKey) {
			t.Fatal("accepted another key")
		}
		for i, issuer := range certs[1:] {
			if err := certs[i].CheckSignatureFrom(issuer); err != nil {
				t.Fatal(err)
			}
		}
	})
}
