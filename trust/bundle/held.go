package bundle

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// Held holds the bundles that a cluster trusts, by trust domain. It is immutable: its methods return a new value. The zero value holds nothing.
type Held struct {
	// entries are sorted by trust domain.
	entries []Entry
}

// Entry is one trusted bundle.
type Entry struct {
	Signed model.SignedBundle
	Bundle model.Bundle
	// Introduced is true when the trust domain's first bundle was trusted because the federation's nodes agreed on it. It is false when an operator has
	// pinned the bundle, or the cluster has made it itself.
	Introduced bool
	// Sole is true when only one node could be asked about the first bundle.
	Sole bool
	// Membership identifies the membership for which the federation last showed this CA; it is empty if it never has.
	Membership string
	// Confirmed is the member's ConfirmedCA at that time.
	Confirmed string
	// Expected is the fingerprint of a root that may replace this CA: see Expect.
	Expected string
}

// Of reports whether the bundle is that of a member. A cluster that has left and joined again has the same name and trust domain, but is another member.
func (e Entry) Of(m model.Cluster) bool {
	return e.Bundle.TrustDomain == m.TrustDomain && e.Membership == membership(m) && !e.Superseded(m)
}

// membership includes the time of the join, because a federation that is founded again under its name repeats Raft indexes.
func membership(m model.Cluster) string {
	return fmt.Sprintf("%d@%d", m.Incarnation, m.JoinedAt.Unix())
}

// Bind assigns the held bundle of a member's trust domain to that member, if the federation shows a bundle of the same CA for it. It reports whether
// that changed anything.
func (h Held) Bind(m model.Cluster, shown model.SignedBundle) (Held, bool) {
	e, known := h.Get(m.TrustDomain)
	if !known || e.Of(m) || !e.SameCA(shown) {
		return h, false
	}
	e.Membership, e.Confirmed = membership(m), m.ConfirmedCA
	return h.with(e), true
}

// SameCA reports whether a key of the held bundle has signed another one.
func (e Entry) SameCA(other model.SignedBundle) bool {
	if bytes.Equal(e.Signed.Statement, other.Statement) {
		return true
	}
	_, err := Accept(&e.Signed, other)
	return err == nil || errors.Is(err, ErrNotNewer)
}

// Get returns the held bundle of a trust domain.
func (h Held) Get(trustDomain string) (Entry, bool) {
	if at, held := h.find(trustDomain); held {
		return h.entries[at], true
	}
	return Entry{}, false
}

// Verdict is the result of Offer.
type Verdict int

// The verdicts.
const (
	// Unchanged means that the bundle is held already, or an older one of the same chain.
	Unchanged Verdict = iota
	// Replaced means that the bundle took the place of the one held.
	Replaced
	// Witness means that the trust domain is new: a second node must show the same bundle before Introduce.
	Witness
	// Refused means that the bundle does not follow from the one held.
	Refused
)

// Offer decides whether to trust a bundle that a node has sent, and returns the bundles held afterwards.
func (h Held) Offer(next model.SignedBundle) (Held, Verdict, error) {
	b, err := Parse(next)
	if err != nil {
		return h, Refused, err
	}
	entry, known := h.Get(b.TrustDomain)
	if !known {
		if _, err := Accept(nil, next); err != nil {
			return h, Refused, err
		}
		return h, Witness, nil
	}
	if bytes.Equal(entry.Signed.Statement, next.Statement) {
		return h, Unchanged, nil
	}
	accepted, err := Accept(&entry.Signed, next)
	switch {
	case errors.Is(err, ErrNotNewer) && b.Sequence < entry.Bundle.Sequence:
		// A node that lags behind sends an older bundle, which is no fault.
		return h, Unchanged, nil
	case err != nil:
		return h, Refused, err
	}
	entry.Signed, entry.Bundle = next, accepted
	return h.with(entry), Replaced, nil
}

// Introduce adds the first bundle of a trust domain. With introduced false the bundle is pinned: it is the cluster's own, or an operator has
// confirmed it.
func (h Held) Introduce(signed model.SignedBundle, introduced, sole bool) (Held, error) {
	parsed, _ := Parse(signed)
	e := Entry{Signed: signed, Introduced: introduced, Sole: sole}
	if held, known := h.Get(parsed.TrustDomain); known && held.SameCA(signed) {
		// The site's own bundle comes again at each start, and restored nodes may no longer show its CA.
		e.Membership, e.Confirmed = held.Membership, held.Confirmed
	}
	return h.Add(e)
}

// Add verifies an entry's signed bundle, fills in its content, and holds it.
func (h Held) Add(e Entry) (_ Held, err error) {
	if e.Bundle, err = Accept(nil, e.Signed); err != nil {
		return h, err
	}
	return h.with(e), nil
}

// Forget removes a trust domain, so that its next bundle counts as the first. Operators use it after a CA was replaced.
func (h Held) Forget(trustDomain string) Held {
	return Held{slices.DeleteFunc(slices.Clone(h.entries), func(e Entry) bool { return e.Bundle.TrustDomain == trustDomain })}
}

// Entries lists the trusted bundles, sorted by trust domain. The slice is shared: do not change it.
func (h Held) Entries() []Entry { return h.entries }

func (h Held) with(e Entry) Held {
	at, held := h.find(e.Bundle.TrustDomain)
	rest := h.entries[at:]
	if held {
		rest = rest[1:]
	}
	return Held{slices.Concat(h.entries[:at], []Entry{e}, rest)}
}

func (h Held) find(trustDomain string) (int, bool) {
	return sort.Find(len(h.entries), func(i int) int { return strings.Compare(trustDomain, h.entries[i].Bundle.TrustDomain) })
}
