package agent

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/rotation"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/cluster-agent/source/proxies"
	"github.com/hanse-mesh/hanse/internal/atomicfile"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// assembleRotator puts the site's CA into force.
func (a *agentParts) assembleRotator(ctx context.Context) error {
	a.rotator = rotation.New(rotation.Config{
		Member: a.member, Site: &rotatedSite{policyFederation: policyFederation{a}}, Signer: a.siteCA, Upstream: a.opts.Upstream, Every: a.opts.CARotation, TTL: a.opts.SVIDTTL,
		Clock: a.clock, Logger: a.logger,
	})
	return a.rotator.Step(ctx)
}

// rotatedSite is the agent as a rotation.Site.
type rotatedSite struct {
	policyFederation
	// used is the statement of the bundle that is in force, and upstreamExpiry that of the chain in use.
	used           []byte
	upstreamExpiry time.Time
}

func (s *rotatedSite) CAView() site.CAView                   { return s.core.CAView() }
func (s *rotatedSite) OwnBundle() (model.SignedBundle, bool) { return s.core.OwnBundle() }
func (s *rotatedSite) Stranded(by time.Time) []string        { return s.site.Stranded(by) }
func (s *rotatedSite) Issued(keyID []byte) proxies.Issued    { return s.site.Issued(keyID) }

func (s *rotatedSite) Store(ctx context.Context, text []byte) error {
	// An agent that may have been replaced must not find keys of its own on disk when it starts again.
	if s.pair != nil {
		if err := s.pair.Refusal(); err != nil {
			return err
		}
	}
	if err := atomicfile.Write(s.caFile(), text, 0o600); err != nil {
		return err
	}
	return s.storeKeys(ctx)
}

func (a *agentParts) caFile() string { return filepath.Join(a.opts.DataDir, site.SiteCAName+".pem") }

func (s *rotatedSite) Use(keys ca.Keyring, own model.SignedBundle) error {
	var replacement string
	if keys.NextStep == model.CAUnconfirmed {
		replacement = keys.Status().Next
	}
	// Deferred, because Introduce resets it.
	defer s.core.ExpectOwnCA(replacement)
	expiry := s.siteCA.UpstreamExpiry()
	if err := s.certifySelf(keys); err != nil || bytes.Equal(own.Statement, s.used) && expiry.Equal(s.upstreamExpiry) {
		return err
	}
	var former [][]byte
	for _, k := range keys.Former {
		former = append(former, k.Certificate().SubjectKeyId)
	}
	if err := errors.Join(s.site.FollowCA(former, expiry), s.core.Introduce(own, false, false)); err != nil {
		return err
	}
	s.uplink.SetBundle(own)
	s.used, s.upstreamExpiry = own.Statement, expiry
	return nil
}

// certifySelf issues the agent's certificate in its own site when it is due or the CA has changed. Proxies recognise the agent by it, and gateways its probes.
func (a *agentParts) certifySelf(keys ca.Keyring) error {
	now := a.clock.Now()
	above, roots := keys.AgentChain(), keys.ClientRoots(now)
	if held, ok := a.siteIdentity.Get(); ok && !a.siteIdentity.Due(now, siteIdentityTTL*2/3) &&
		slices.EqualFunc(held.Chain[1:], above, bytes.Equal) && slices.EqualFunc(held.Roots, roots, bytes.Equal) {
		return nil
	}
	key, err := identity.LoadOrCreateKey(filepath.Join(a.opts.DataDir, site.SiteKeyFile))
	if err != nil {
		return err
	}
	active, err := keys.Active.Authority()
	if err != nil {
		return err
	}
	chain, err := active.Issue(ca.LeafRequest{
		PublicKey: key.Public(), SPIFFEID: model.WorkloadID(a.member.TrustDomain, model.SystemNamespace, model.AgentServiceAccount),
		CommonName: "agent", TTL: siteIdentityTTL, Now: now,
	})
	if err != nil {
		return err
	}
	// The site's status tells when its certificates expire.
	defer a.core.Touch()
	return a.siteIdentity.Set(identity.Credentials{Chain: slices.Concat(chain[:1], above), Key: key, Roots: roots})
}

// workloadPeer identifies a calling proxy. Anybody may have a certificate of a compromised CA, so then only the enrolled key counts.
func (a *agentParts) workloadPeer(ctx context.Context) (model.WorkloadCertificate, error) {
	c, err := identity.WorkloadPeer(ctx)
	if err != nil {
		return c, err
	}
	_, leaf, err := identity.PeerID(ctx)
	switch keys := a.siteCA.Keyring(); {
	case err != nil || keys.Signed(leaf):
		return c, err
	case keys.Vouches(leaf):
		// A cross-certificate has verified it. The agent may not have reached a node yet.
		return c, status.Error(codes.Unavailable, "the certificate is from a newer CA key than the agent has: restore a backup of the agent made after the last rotation")
	case !a.site.IsEnrolled(c):
		return c, errors.New("the certificate is from a compromised CA, and its key is not enrolled: restart the proxy with a new token")
	}
	return c, nil
}

func (a *agentParts) verifyWorkload(der []byte) (model.WorkloadCertificate, bool) {
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return model.WorkloadCertificate{}, false
	}
	return identity.DescribeWorkload(leaf), a.siteCA.Keyring().Signed(leaf)
}

// outdated is for the parts that are made before the rotator.
func (a *agentParts) outdated() error { return a.rotator.Outdated() }

// siteCAReport answers model.QueryCA.
func (a *agentParts) siteCAReport() model.SiteCA {
	acknowledged := a.acknowledged(a.core.StateIndex())
	out := model.SiteCA{Status: a.rotator.Status(), Index: acknowledged.Derived, Rejected: a.core.RejectedCAs()}
	for _, p := range acknowledged.Waiting {
		out.Index = min(out.Index, p.Index)
	}
	return out
}

func (a *agentParts) measureCA() {
	process.Gauge(a.registry, "ca_key_age_seconds", "time since the key of the cluster's CA began to sign", func() float64 {
		return a.clock.Now().Sub(a.siteCA.Keyring().Active.Since).Seconds()
	})
	process.Gauge(a.registry, "ca_roots", "roots in the cluster's bundle; more than 1 during a rotation", func() float64 { return float64(len(a.siteCA.Keyring().Bundle().Roots)) })
	process.Gauge(a.registry, "ca_unrenewed_proxies", "connected proxies whose certificate is from a former key of the cluster's CA", func() float64 {
		s := a.rotator.Status()
		return float64(s.Proxies - s.Renewed)
	})
	process.Gauge(a.registry, "ca_problem", "1 while a rotation or renewal of the cluster's CA is held up or has failed", func() float64 { return float64(len(a.rotator.Problems())) })

}

// acceptCA serves 'hanse trust accept'.
func (a Admin) acceptCA(w http.ResponseWriter, r *http.Request) {
	var req site.Acceptance
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, model.MaxQuery)).Decode(&req)
	if err == nil {
		req, err = a.Core.AcceptCA(r.PathValue("domain"), req.Fingerprint)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusUnprocessableEntity)
		return
	}
	process.WriteJSON(w, req)
}
