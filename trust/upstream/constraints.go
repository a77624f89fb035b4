package upstream

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// checkCA returns why a CA with some CAs below it cannot vouch for the trust domain's workloads. The error continues a sentence about the certificate.
func checkCA(c *x509.Certificate, below int, trustDomain string, now time.Time) error {
	stamp := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	switch {
	case len(c.Raw) > maxCertificate:
		return fmt.Errorf("has %d bytes, more than %d", len(c.Raw), maxCertificate)
	case !now.Before(c.NotAfter):
		return fmt.Errorf("expired at %s, and the local time is %s", stamp(c.NotAfter), stamp(now))
	case now.Before(c.NotBefore):
		return fmt.Errorf("is not valid before %s, and the local time is %s: clocks may differ", stamp(c.NotBefore), stamp(now))
	case !c.IsCA:
		return errors.New("is not a CA: issue it with a subordinate CA profile (basicConstraints CA:TRUE)")
	case c.KeyUsage != 0 && c.KeyUsage&x509.KeyUsageCertSign == 0:
		return errors.New("may not sign certificates: issue it with the key usage keyCertSign")
	case c.MaxPathLen >= 0 && c.MaxPathLen < below:
		return fmt.Errorf("has path length %d, but this chain needs %d: use an issuer that may certify CAs", c.MaxPathLen, below)
	case !allowsMTLS(c):
		return errors.New("has extended key usages that forbid mTLS: allow both serverAuth and clientAuth")
	case !allowsDomain(c, trustDomain):
		return fmt.Errorf("has name constraints that forbid spiffe://%s: permit the URI domain %[1]s", trustDomain)
	case slices.ContainsFunc(c.Extensions, forbidsSubjects):
		return errors.New("has name constraints that forbid workloads' subjects, which start with O=Hanse")
	case len(c.UnhandledCriticalExtensions) > 0:
		return fmt.Errorf("has the unsupported critical extension %s", c.UnhandledCriticalExtensions[0])
	}
	return nil
}

func allowsMTLS(c *x509.Certificate) bool {
	has := func(u x509.ExtKeyUsage) bool { return slices.Contains(c.ExtKeyUsage, u) }
	return len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0 || has(x509.ExtKeyUsageAny) || has(x509.ExtKeyUsageServerAuth) && has(x509.ExtKeyUsageClientAuth)
}

// allowsDomain applies URI constraints as RFC 5280 does: one with a leading dot covers subdomains, any other a single host.
func allowsDomain(c *x509.Certificate, domain string) bool {
	covers := func(constraint string) bool {
		constraint = strings.ToLower(constraint)
		return constraint == "" || constraint == domain || constraint[0] == '.' && strings.HasSuffix(domain, constraint)
	}
	return !slices.ContainsFunc(c.ExcludedURIDomains, covers) && (len(c.PermittedURIDomains) == 0 || slices.ContainsFunc(c.PermittedURIDomains, covers))
}

// forbidsSubjects reports whether an extension permits only directory names other than the workloads'. Go ignores such constraints, but OpenSSL enforces them.
func forbidsSubjects(e pkix.Extension) (forbids bool) {
	const directoryName = 4
	var constraints struct {
		Permitted []struct{ Base asn1.RawValue } `asn1:"optional,tag:0"`
	}
	if !e.Id.Equal(asn1.ObjectIdentifier{2, 5, 29, 30}) {
		return false
	}
	if _, err := asn1.Unmarshal(e.Value, &constraints); err != nil {
		return true
	}
	for _, p := range constraints.Permitted {
		if p.Base.Tag != directoryName {
			continue
		}
		var name pkix.RDNSequence
		if _, err := asn1.Unmarshal(p.Base.Bytes, &name); err == nil && (len(name) == 0 || name.String() == "O=Hanse") {
			return false
		}
		forbids = true
	}
	return forbids
}
