package rest

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/trust/bundle"
)

// TrustDomain is a member's trust domain with the bundle that the federation has stored.
type TrustDomain struct {
	Name    string            `json:"name" doc:"The trust domain, as in spiffe://NAME/..."`
	Cluster model.ClusterName `json:"cluster"`
	// Bundle is nil until the cluster has announced one.
	Bundle *TrustBundle `json:"bundle,omitempty" doc:"Absent until the cluster's agent has announced one"`
}

// TrustBundle holds the CA certificates that verify a trust domain's identities.
type TrustBundle struct {
	Sequence uint64        `json:"sequence" doc:"Increases with every new bundle"`
	Roots    []TrustRoot   `json:"roots"`
	Linked   [][]byte      `json:"linkedRoots,omitempty" doc:"Retired roots that unexpired certificate chains still lead to, as base64-encoded DER. Applications trust them, but proxies do not"`
	JWTKeys  []TrustJWTKey `json:"jwtKeys,omitempty" doc:"The keys that verify JWT-SVIDs"`
}

// TrustJWTKey is a public key that verifies a trust domain's JWT-SVIDs.
type TrustJWTKey struct {
	ID        string `json:"id" doc:"The kid header of its tokens"`
	PublicKey []byte `json:"publicKey" doc:"Base64-encoded PKIX DER"`
}

// TrustRoot is one CA certificate of a bundle.
type TrustRoot struct {
	Subject     string    `json:"subject"`
	NotAfter    time.Time `json:"notAfter"`
	SHA256      string    `json:"sha256" doc:"Hex-encoded SHA-256 of the DER certificate"`
	Certificate []byte    `json:"certificate,omitempty" doc:"Base64-encoded DER"`
}

const trustPath = "/v1/trust-domains"

func (s *service) registerTrust(api huma.API) {
	const tag = "Trust"
	huma.Register(api, operation(tag, "list-trust-domains", http.MethodGet, trustPath, "List the members' trust domains by name"),
		func(_ context.Context, in *struct {
			ReadOptions
			PageOptions
		}) (*struct{ Body List[TrustDomain] }, error) {
			v := s.Consensus.View()
			members := v.ClusterList()
			slices.SortFunc(members, func(a, b model.Cluster) int { return strings.Compare(a.TrustDomain, b.TrustDomain) })
			items := mapped(members, func(c model.Cluster) TrustDomain { return trustDomain(v, c) })
			found, err := page(items, func(d TrustDomain) string { return d.Name }, in.PageOptions, trustPath)
			return &struct{ Body List[TrustDomain] }{found}, err
		})
	huma.Register(api, operation(tag, "get-trust-domain", http.MethodGet, trustPath+"/{domain}", "Get a trust domain with its bundle"),
		func(_ context.Context, in *struct {
			Domain string `path:"domain" minLength:"1" maxLength:"255" pattern:"^[-a-z0-9_.]+$" example:"eu.example.org"`
			ReadOptions
		}) (*tagged[TrustDomain], error) {
			v := s.Consensus.View()
			c, ok := v.ClusterByTrustDomain(in.Domain)
			if !ok {
				return nil, missing("trust domain", in.Domain)
			}
			out := &tagged[TrustDomain]{Body: trustDomain(v, c)}
			if out.Body.Bundle != nil {
				out.ETag = etag(v, model.Ref{Kind: model.KindTrustDomain, Name: in.Domain})
			}
			return out, nil
		})
}

func trustDomain(v *state.View, c model.Cluster) TrustDomain {
	out := TrustDomain{Name: c.TrustDomain, Cluster: c.Name}
	signed, ok := v.Bundles[c.TrustDomain]
	if !ok {
		return out
	}
	// The state accepts only bundles that it can parse. One of a newer format shows no roots.
	content, err := bundle.Parse(signed)
	if err != nil {
		return out
	}
	out.Bundle = &TrustBundle{Sequence: content.Sequence, Roots: []TrustRoot{}, Linked: content.LinkedRoots()}
	for _, k := range content.JWTKeys {
		out.Bundle.JWTKeys = append(out.Bundle.JWTKeys, TrustJWTKey(k))
	}
	for _, der := range content.Roots {
		sum := sha256.Sum256(der)
		root := TrustRoot{SHA256: hex.EncodeToString(sum[:]), Certificate: der}
		if cert, err := x509.ParseCertificate(der); err == nil {
			root.Subject, root.NotAfter = cert.Subject.String(), cert.NotAfter
		}
		out.Bundle.Roots = append(out.Bundle.Roots, root)
	}
	return out
}
