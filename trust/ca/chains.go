package ca

import (
	"crypto/x509"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/trust/bundle"
)

// crossCarried is the time after a rotation for which new certificates carry the cross-certificate. It exceeds the longest outage from which an agent returns.
const crossCarried = 45 * 24 * time.Hour

// Bundle returns the content of the cluster's bundle, without its name and sequence.
func (r Keyring) Bundle() model.Bundle {
	b := model.Bundle{JWTKeys: r.JWT.Public()}
	for _, k := range r.published() {
		b.Roots = append(b.Roots, k.Root)
	}
	keys := r.sound()
	for i := len(keys) - 1; i > 0; i-- {
		b.CrossCertificates = append(b.CrossCertificates, keys[i-1].Cross)
		if keys[i].Private == nil {
			b.Retired = append(b.Retired, keys[i].Root)
		}
		// Another federation takes no more roots from a bundle endpoint.
		if keys[i].Linked && len(b.Roots)+int(b.Linked) <= maxFormer {
			b.Linked++
		}
	}
	return b
}

// Sign returns the cluster's bundle, signed by each of its roots. The same keyring and sequence give the same bytes.
func (r Keyring) Sign(trustDomain string, sequence uint64) (model.SignedBundle, error) {
	signers, err := r.signers()
	if err != nil {
		return model.SignedBundle{}, err
	}
	b := r.Bundle()
	b.TrustDomain, b.Sequence = trustDomain, sequence
	return bundle.Sign(b, signers...)
}

// Intermediates returns the certificates that a proxy presents a new leaf with: the upstream CA's, or cross-certificates for peers that have only a former root.
// Never both, because Envoy and OpenSSL follow the first issuer that fits and try no other.
func (r Keyring) Intermediates(now time.Time) [][]byte {
	if r.Active.Upstream != nil {
		return r.Active.upstreamPath()
	}
	return r.crossPath(now)
}

// crossPath returns the cross-certificates that lead from the active key to those of the last crossCarried.
func (r Keyring) crossPath(now time.Time) (chain [][]byte) {
	keys := r.sound()
	for _, k := range keys[:len(keys)-1] {
		if now.Sub(k.Since) > crossCarried {
			break
		}
		chain = append(chain, k.Cross)
	}
	return chain
}

// AgentChain returns the certificates that follow the agent's own towards its proxies. They lead back to former roots, as far as a chain's length allows, for
// tokens that pin one and proxies that were away. That includes compromised roots: a proxy has nothing else by which to fetch the new one.
func (r Keyring) AgentChain() [][]byte {
	keys, chain := r.lineage(), r.Active.selfSigned()
	for i, former := range keys[1:] {
		longer := slices.Concat(chain, [][]byte{keys[i].Cross}, former.selfSigned())
		if len(longer) >= MaxDepth {
			break
		}
		chain = longer
	}
	return chain
}

// ClientRoots returns the roots under which proxies may connect to the agent. Compromised ones stay until their certificates expire, so that enrolled keys can
// renew: see Vouches.
func (r Keyring) ClientRoots(now time.Time) [][]byte {
	roots := r.Bundle().Roots
	for _, k := range r.Former {
		if k.Compromised && now.Before(k.Until) {
			roots = append(roots, k.Root)
		}
	}
	return roots
}

// Vouches reports whether a leaf that ClientRoots have verified proves anything, which it does not if a compromised key has signed it.
func (r Keyring) Vouches(leaf *x509.Certificate) bool {
	return len(r.sound()) > len(r.Former) || r.Signed(leaf)
}

// Signed reports whether a key that is not compromised has signed a leaf, which may have expired. In a backup, the next key may be the one that signs by now.
func (r Keyring) Signed(leaf *x509.Certificate) bool {
	return slices.ContainsFunc(append(r.sound(), r.Next), func(k Key) bool { return k.Root != nil && leaf.CheckSignatureFrom(k.Certificate()) == nil })
}
