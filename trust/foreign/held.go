package foreign

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/policy"
)

// Source is the origin of a trust domain's bundle: a ForeignTrustDomain as a comparable value.
type Source struct {
	TrustDomain string
	// Endpoint has no URL if Inline is the bundle.
	Endpoint policy.BundleEndpoint
	Inline   string
}

// SourceOf returns the source that a policy describes.
func SourceOf(s policy.ForeignTrustDomainSpec) Source {
	return Source{TrustDomain: s.TrustDomain, Endpoint: *cmp.Or(s.Endpoint, &policy.BundleEndpoint{}), Inline: s.Bundle}
}

// inlineDomain returns the trust domain of Inline. An https_spiffe endpoint may be in another one than it serves.
func (s Source) inlineDomain() string {
	return cmp.Or(policy.TrustDomainOf(s.Endpoint.SPIFFEID), s.TrustDomain)
}

// Check validates the inline bundle of a new policy, in which no entry may be unusable. The bundle for an endpoint may have expired, because agents stop using it.
func (s Source) Check(now time.Time) error {
	if s.Inline == "" {
		return nil
	}
	b, err := Parse(s.inlineDomain(), s.Inline)
	switch {
	case err != nil:
		return err
	case b.Ignored != "":
		return errors.New(b.Ignored)
	case s.Endpoint.URL != "":
		return nil
	}
	return b.ValidAt(now)
}

// Held is an agent's last good bundle of a trust domain. It is stored as JSON.
type Held struct {
	// Source is the current one, and From is the one that Bundle came from; zero before the first.
	Source, From Source
	Bundle       Bundle
	// FetchedAt is zero for an inline bundle.
	FetchedAt time.Time
	// Failure is the error of the last attempt; empty if it succeeded.
	Failure string
}

// WithSource returns the state after a change of the policy. The bundle stays until the new source provides one.
func (h Held) WithSource(s Source) Held {
	if h.Source == s {
		return h
	}
	if h.Source, h.Failure = s, ""; s.Endpoint.URL != "" {
		return h
	}
	b, err := Parse(s.TrustDomain, s.Inline)
	if err != nil {
		h.Failure = "spec.bundle: " + err.Error()
		return h
	}
	return h.replaced(b, time.Time{})
}

// Fetched returns the state after a request to the endpoint. A change of the policy resets the sequence, for a server that has lost its data.
func (h Held) Fetched(b Bundle, err error, now time.Time) Held {
	if err == nil && h.From == h.Source {
		if b.Sequence = cmp.Or(b.Sequence, h.Bundle.Sequence); b.Sequence < h.Bundle.Sequence {
			err = fmt.Errorf("its sequence %d is older than %d", b.Sequence, h.Bundle.Sequence)
		}
	}
	if err = cmp.Or(err, b.ValidAt(now)); err != nil {
		h.Failure = fmt.Sprintf("%s: %.300v", h.Source.Endpoint.URL, err)
		return h
	}
	return h.replaced(b, now)
}

// replaced returns the state with a new bundle. If that keeps one of the roots, it is a routine rotation: the others are retired, which leaves their open
// connections alone.
func (h Held) replaced(b Bundle, fetched time.Time) Held {
	if slices.ContainsFunc(h.Bundle.Roots, b.hasRoot) {
		gone := slices.DeleteFunc(slices.Concat(h.Bundle.Roots, h.Bundle.Retired), b.hasRoot)
		b.Retired = append(b.Retired, gone[:min(len(gone), maxRoots)]...)
	}
	return Held{Source: h.Source, From: h.Source, Bundle: b, FetchedAt: fetched}
}

// endpointRoots returns the roots that verify an https_spiffe endpoint: the fetched ones if it serves its own domain, until the policy gets another bundle.
func (h Held) endpointRoots() ([][]byte, error) {
	b, err := h.Bundle, error(nil)
	if s := h.Source; h.From.Inline != s.Inline || s.inlineDomain() != s.TrustDomain {
		b, err = Parse(s.inlineDomain(), s.Inline)
	}
	return b.Roots, err
}

func (b Bundle) hasRoot(root []byte) bool {
	return slices.ContainsFunc(b.Roots, func(other []byte) bool { return bytes.Equal(root, other) })
}
