package workloadapi

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/spiffebundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// stored holds the credentials that the agent has issued for the application. It is kept in the proxy's data directory.
type stored struct {
	// ProxyCertificate is the leaf with which Chain was requested.
	ProxyCertificate []byte `json:"proxyCertificate,omitempty"`
	// Chain is the agent's certificates as concatenated DER, and Key is PKCS #8.
	Chain   []byte                     `json:"chain,omitempty"`
	Key     []byte                     `json:"key,omitempty"`
	Bundles map[string]json.RawMessage `json:"bundles,omitempty"`
	CRLs    [][]byte                   `json:"crls,omitempty"`
	// Denied is the agent's message if the workload is revoked. All else is then empty.
	Denied string `json:"denied,omitempty"`
}

// state is one immutable version of the application's identity.
type state struct {
	stored
	// upstream is the certificate with the path to the cluster's upstream CA, if it has one, and else as in svid.
	upstream []*x509.Certificate
	// svid is nil without an identity, and so are the next three. Its chain is a path to a root of own.
	svid    *x509svid.SVID
	own     *spiffebundle.Bundle
	bundles *spiffebundle.Set
	tokens  *tokenCache
	// replaced is closed when there is a newer state.
	replaced chan struct{}
}

func withoutIdentity(denied string) *state {
	return &state{stored: stored{Denied: denied}, replaced: make(chan struct{})}
}

// parse validates what was issued for an identity.
func (s stored) parse(id spiffeid.ID) (*state, error) {
	if s.Denied != "" {
		return withoutIdentity(s.Denied), nil
	}
	bundles := spiffebundle.NewSet()
	for name, text := range s.Bundles {
		domain, err := spiffeid.TrustDomainFromString(name)
		if err != nil {
			return nil, err
		}
		b, err := spiffebundle.Parse(domain, text)
		if err != nil {
			return nil, fmt.Errorf("bundle of %s: %w", name, err)
		}
		bundles.Add(b)
	}
	own, err := bundles.GetBundleForTrustDomain(id.TrustDomain())
	if err != nil {
		return nil, err
	}
	issued, err := x509.ParseCertificates(s.Chain)
	if err != nil {
		return nil, err
	}
	served, upstream := paths(issued, own.X509Authorities())
	svid, err := x509svid.ParseRaw(concat(served), s.Key)
	if err != nil {
		return nil, err
	}
	if svid.ID != id {
		return nil, fmt.Errorf("the certificate is for %s, not %s", svid.ID, id)
	}
	return &state{stored: s, upstream: upstream, svid: svid, own: own, bundles: bundles, tokens: &tokenCache{}, replaced: make(chan struct{})}, nil
}

// check returns the status with which the Workload API responds if there is no identity.
func (s *state) check() error {
	switch {
	case s.Denied != "":
		return status.Error(codes.PermissionDenied, s.Denied)
	case s.svid == nil:
		return status.Error(codes.Unavailable, "the cluster's agent has not issued an SVID yet")
	}
	return nil
}

// expiry returns the end of the certificate; zero without one.
func (s *state) expiry() time.Time {
	if s.svid == nil {
		return time.Time{}
	}
	return s.svid.Certificates[0].NotAfter
}

// roots returns the concatenated roots of each trust domain that has some, by its SPIFFE ID.
func (s *state) roots() map[string][]byte {
	out := map[string][]byte{}
	for _, b := range s.bundles.Bundles() {
		if der := concat(b.X509Authorities()); len(der) > 0 {
			out[b.TrustDomain().IDString()] = der
		}
	}
	return out
}

func concat(certificates []*x509.Certificate) (der []byte) {
	for _, c := range certificates {
		der = append(der, c.Raw...)
	}
	return der
}
