package snapshot

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// Closing identifies the port's authorization policies if one of them has closeSessions; it is empty otherwise.
func (a Access) Closing() string { return closingGuard(a) }

// closingGuard identifies the guards with CloseSessions; it is empty when there is none.
func closingGuard(list ...Access) string {
	d, closing := digester{}, false
	d.str("guards")
	for _, a := range list {
		if a.CloseSessions {
			d.guard(a.Guard)
			closing = true
		}
	}
	if !closing {
		return ""
	}
	sum := sha256.Sum256(d.buf)
	return hex.EncodeToString(sum[:sha256.Size/2])
}

// digester writes a canonical encoding of guards: strings and lists carry their length, so that no two contents share one. The encoding must not change: digests
// are stored and stand in filter chains, and a changed one ends sessions.
type digester struct{ buf []byte }

func (d *digester) num(n uint64) { d.buf = binary.AppendUvarint(d.buf, n) }

func (d *digester) str(s string) {
	d.num(uint64(len(s)))
	d.buf = append(d.buf, s...)
}

func (d *digester) flag(b bool) {
	if b {
		d.num(1)
	} else {
		d.num(0)
	}
}

func (d *digester) strs(list []string) {
	d.num(uint64(len(list)))
	for _, s := range list {
		d.str(s)
	}
}

func (d *digester) guard(g authz.Guard) {
	d.flag(g.Closed)
	d.flag(g.CloseSessions)
	for _, rules := range [][]authz.Rule{g.Deny, g.Allow} {
		d.num(uint64(len(rules)))
		for _, r := range rules {
			d.rule(r)
		}
	}
	d.num(uint64(len(g.Asks)))
	for _, a := range g.Asks {
		d.ask(a)
	}
}

func (d *digester) rule(r authz.Rule) {
	d.str(r.Policy)
	d.extensions(r)
	d.num(uint64(len(r.Callers)))
	for _, c := range r.Callers {
		d.strs(c.Domains)
		d.strs(c.Namespaces)
		d.strs(c.Accounts)
	}
	d.num(uint64(len(r.Requests)))
	for _, m := range r.Requests {
		d.request(m)
	}
	d.tokens(r.Tokens)
	if len(r.Sources) > 0 {
		d.str(fmt.Sprint(r.Sources))
	}
}

func (d *digester) request(m policy.RequestMatch) {
	d.strs(m.Methods)
	d.strs(m.Paths)
	d.num(uint64(len(m.Headers)))
	for _, h := range m.Headers {
		d.str(h.Name)
		d.strs(h.Values)
	}
}

func (d *digester) tokens(list []authz.Token) {
	d.num(uint64(len(list)))
	for _, t := range list {
		d.str(t.Provider)
		d.str(t.Header)
		d.num(uint64(len(t.Claims)))
		for _, c := range t.Claims {
			d.str(c.Name)
			d.strs(c.Within)
			d.strs(c.Values)
		}
	}
}

func (d *digester) ask(a authz.Ask) {
	d.str(a.Policy)
	// A document is plain data, which can always be written.
	text, _ := json.Marshal(a.Authorizer)
	d.str(string(text))
	d.num(uint64(len(a.Rules)))
	for _, r := range a.Rules {
		d.rule(r)
	}
}

// extensions digests the negations and wildcards of a rule. A rule without any adds nothing: digests of guards are stored, and a changed one ends sessions.
func (d *digester) extensions(r authz.Rule) {
	start, used := len(d.buf), false
	count := func(n int) {
		d.num(uint64(n))
		used = used || n > 0
	}
	wildcards := func(said *bool) {
		d.flag(said != nil && *said)
		used = used || said != nil && *said
	}
	// No text has this length, so the marker is not mistaken for one.
	d.num(math.MaxUint64)
	for _, c := range r.Callers {
		if c.Anonymous != nil {
			count(1)
			d.flag(*c.Anonymous)
		}
		count(len(c.Except))
		for _, e := range c.Except {
			d.strs(e.Domains)
			d.strs(e.Namespaces)
			d.strs(e.Accounts)
		}
	}
	for _, m := range r.Requests {
		count(len(m.NotMethods) + len(m.NotPaths) + len(m.NotHeaders))
		d.request(m.Excluded())
		for _, h := range slices.Concat(m.Headers, m.NotHeaders) {
			wildcards(h.Wildcards)
		}
	}
	count(len(r.NotTokens))
	d.tokens(r.NotTokens)
	for _, t := range slices.Concat(r.Tokens, r.NotTokens) {
		d.flag(t.Bearer)
		for _, c := range t.Claims {
			wildcards(c.Wildcards)
		}
	}
	if !used {
		d.buf = d.buf[:start]
	}
}
