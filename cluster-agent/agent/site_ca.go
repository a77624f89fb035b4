package agent

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/rotation"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/svid"
)

// siteIdentityTTL is the life of the agent's certificate from the site's CA. It is renewed at each start, and from a third of its life on.
const siteIdentityTTL = 30 * 24 * time.Hour

// authority is the site's CA. It owns the CA's keys, and recognizes the certificates that they have signed.
type authority struct {
	*environment
	member model.Membership
	copies replication
	// enrolled reports whether a certificate is for its workload's enrolled key.
	enrolled func(model.WorkloadCertificate) bool

	// siteCA signs, and siteIdentity is the agent's own certificate from it. Both are set by open.
	siteCA       *ca.WorkloadSigner
	siteIdentity *identity.Source
	// rotator needs the rest of the site, so it is set last, before any loop runs.
	rotator *rotation.Rotator
}

// open loads the CA, or creates it at a new site.
func (a *authority) open(ctx context.Context) error {
	keys, err := a.openKeyring()
	if err != nil {
		return err
	}
	// A VM site has its first key before it can have a standby, and must start although it cannot reach that.
	if a.copies.kube != nil {
		if err := a.copies.storeKeys(ctx); err != nil {
			return err
		}
	}
	a.siteCA = &ca.WorkloadSigner{Clock: a.clock}
	a.siteCA.Set(keys)
	a.siteIdentity = identity.NewSource(a.clock)
	return nil
}

// hadCA reports whether the data directory has a file that is written only after the CA.
func (a *authority) hadCA() bool {
	return a.files.Has(store.BundlesFile) || a.files.Has(store.CacheFile) || a.files.Has(store.EpochFile)
}

// newCAAdvice returns the steps by which a site that has lost its CA gets a new one.
func (a *authority) newCAAdvice() string {
	if process.Installed() {
		return "join as a new member with a new CA: run 'hanse uninstall' for this cluster, and then 'hanse install'"
	}
	forget := "run 'hanse trust forget " + a.member.TrustDomain + "' on the agent of every other cluster"
	if a.copies.kube != nil {
		return "join as a new member with a new CA: run 'hanse uninstall' and 'hanse cluster join', then " + forget
	}
	return fmt.Sprintf("join as a new member with a new CA: run 'hanse leave %[1]s', start the agent with an empty --data-dir and a token from "+
		"'hanse token create cluster %[1]s', %[2]s, and restart every proxy of this cluster with a new workload token",
		a.member.Cluster, forget)
}

func (a *authority) openKeyring() (ca.Keyring, error) {
	text, err := a.files.Read(store.CAFile)
	if errors.Is(err, fs.ErrNotExist) {
		text, err = a.createCA()
	}
	if err != nil {
		return ca.Keyring{}, err
	}
	keys, err := ca.ParseKeyring(text)
	if err != nil {
		return keys, fmt.Errorf("load the cluster's CA from %s: %w", filepath.Join(a.opts.DataDir, store.CAFile), err)
	}
	return keys, nil
}

// createCA writes the first key of a new site, and returns the file's content.
func (a *authority) createCA() ([]byte, error) {
	if a.hadCA() {
		return nil, fmt.Errorf("the cluster's CA (%s) is missing from --data-dir: restore it from a backup, or %s",
			store.CAFile, a.newCAAdvice())
	}
	domain := a.member.TrustDomain
	root, err := ca.NewRoot(ca.RootOptions{
		TrustDomain: domain, CommonName: "Hanse CA of " + domain, Now: a.clock.Now(),
	})
	if err != nil {
		return nil, err
	}
	text, err := root.Text()
	if err != nil {
		return nil, err
	}
	return text, a.files.WriteBytes(store.CAFile, text)
}

// workloadPeer identifies a calling proxy. Anybody may have a certificate of a compromised CA, so then only the
// enrolled key counts.
func (a *authority) workloadPeer(ctx context.Context) (model.WorkloadCertificate, error) {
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
		return c, status.Error(codes.Unavailable, "the certificate is from a newer CA key than the agent has: "+
			"restore a backup of the agent made after the last rotation")
	case !a.enrolled(c):
		return c, errors.New("the certificate is from a compromised CA, and its key is not enrolled: " +
			"restart the proxy with a new token")
	}
	return c, nil
}

func (a *authority) verifyWorkload(der []byte) (model.WorkloadCertificate, bool) {
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return model.WorkloadCertificate{}, false
	}
	return identity.DescribeWorkload(leaf), a.siteCA.Keyring().Signed(leaf)
}

// outdated is for the parts that are made before the rotator.
func (a *authority) outdated() error { return a.rotator.Outdated() }

func (a *authority) jwtKeys() svid.Keys { return a.siteCA.Keyring().JWT }

// siteCertificate returns the certificate that the agent presents to Envoys.
func (a *authority) siteCertificate() (tls.Certificate, error) {
	own, ok := a.siteIdentity.Get()
	if !ok {
		return tls.Certificate{}, errors.New("the agent has no certificate for its proxies")
	}
	chain := slices.Concat(own.Chain[:1], a.siteCA.Keyring().Intermediates(a.clock.Now()))
	return tls.Certificate{Certificate: chain, PrivateKey: own.Key}, nil
}
