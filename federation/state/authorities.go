package state

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/hanse-mesh/hanse/api/codec"
	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

func (s *State) putAuthority(c PutAuthority, at time.Time) (bool, error) {
	if _, ok := s.view.Nodes[c.Node]; !ok {
		return false, refuse(NotFound, "there is no node %.80q", c.Node)
	}
	held := s.view.Authorities[c.Node]
	next := model.NodeAuthority{Own: s.view.stillOwn(c), ByRoot: c.ByRoot}
	if _, _, err := codec.NodeAuthorityFromProto(codec.NodeAuthorityToProto(c.Node, next)); err != nil {
		return false, refuse(Invalid, "%v", err)
	}
	if len(held.ByRoot) > 0 && bytes.Equal(held.Own[0], next.Own[0]) {
		// The root may have certified the CA anew since.
		next.ByRoot = held.ByRoot
	}
	carriedOut := s.carriedOut(c.Node, c.KeysOrder)
	if held.Equal(next) {
		return carriedOut, nil
	}
	s.setAuthority(c.Node, next, at)
	return true, nil
}

// stillOwn returns the certificates of a node's issuing CA that count from now on. One that counts no more does not come back: a node that has just started may
// go by an older state.
func (v *View) stillOwn(c PutAuthority) [][]byte {
	if order, ordered := v.NodeKeys[c.Node]; ordered && order.Revoke && order.Index <= c.KeysOrder && len(c.Own) > 0 {
		return c.Own[:1]
	}
	held := v.Authorities[c.Node].Own
	if len(held) == 0 || len(c.Own) == 0 {
		return c.Own
	}
	out := [][]byte{c.Own[0]}
	for _, der := range c.Own[1:] {
		if slices.ContainsFunc(held, func(h []byte) bool { return bytes.Equal(h, der) }) {
			out = append(out, der)
		}
	}
	return out
}

func (s *State) certifyAuthorities(index uint64, e Entry, c CertifyAuthorities) (bool, error) {
	next, err := s.view.certified(c)
	if err != nil {
		return false, err
	}
	changed := !slices.EqualFunc(c.Roots, s.view.Roots(), bytes.Equal)
	for _, name := range slices.Sorted(maps.Keys(next)) {
		if !next[name].Equal(s.view.Authorities[name]) {
			changed = true
			s.setAuthority(name, next[name], e.At)
		}
	}
	if !changed {
		return false, nil
	}
	// Agents hear of the root with the nodes.
	for name := range s.view.Nodes {
		s.touch(model.KindNode, name)
	}
	if e.Actor != (model.Actor{}) {
		s.audit(model.AuditEntry{
			Index: index, At: e.At, Actor: e.Actor, Ref: model.Ref{Kind: model.KindRoot, Name: s.view.Federation},
			Before: rootInAudit(s.view.Root, nil), After: rootInAudit(c.Roots[0], slices.Sorted(maps.Keys(next))),
		})
	}
	s.view.Root, s.view.FormerRoots = c.Roots[0], c.Roots[1:]
	return true, nil
}

// certified returns the nodes' issuing CAs after a command.
func (v *View) certified(c CertifyAuthorities) (map[string]model.NodeAuthority, error) {
	if len(c.Roots) == 0 {
		return nil, refuse(Invalid, "the federation's root certificate is missing")
	}
	if err := codec.CheckRoots(c.Roots); err != nil {
		return nil, refuse(Invalid, "%v", err)
	}
	next := map[string]model.NodeAuthority{}
	if !bytes.Equal(c.Roots[0], v.Root) {
		// What the replaced root has signed leads to it, not to its successor.
		for name, a := range v.Authorities {
			next[name] = model.NodeAuthority{Own: a.Own}
		}
	}
	for _, x := range c.Certified {
		held := v.Authorities[x.Node]
		if len(held.Own) == 0 || !bytes.Equal(held.Own[0], x.Own) {
			return nil, refuse(Mismatch, "the issuing CA of node %.80q changed concurrently: try again", x.Node)
		}
		a := model.NodeAuthority{Own: held.Own, ByRoot: x.ByRoot}
		if _, _, err := codec.NodeAuthorityFromProto(codec.NodeAuthorityToProto(x.Node, a)); err != nil {
			return nil, refuse(Invalid, "%v", err)
		}
		next[x.Node] = a
	}
	return next, nil
}

// rootInAudit describes a root, and the nodes whose issuing CAs it has certified.
func rootInAudit(root []byte, nodes []string) json.RawMessage {
	return encode(struct {
		SHA256    string   `json:"sha256"`
		Certified []string `json:"certified,omitempty"`
	}{fmt.Sprintf("%x", sha256.Sum256(root)), nodes})
}

func (s *State) setAuthority(node string, a model.NodeAuthority, at time.Time) {
	s.touch(model.KindNode, node)
	s.retire(s.view.Authorities[node].Own, a.Own)
	own(s, authorities, &s.view.Authorities)[node] = a
	s.authoritiesChanged(at)
}

// dropAuthority makes a removed node's issuing CA count no more.
func (s *State) dropAuthority(node string, at time.Time) {
	if held, ok := s.view.Authorities[node]; ok {
		s.retire(held.Own, nil)
		delete(own(s, authorities, &s.view.Authorities), node)
	}
	s.authoritiesChanged(at)
}

// maxRetired bounds the retired CAs that are remembered. Those of the last day are enough: verifiers refuse older ones by their age.
const maxRetired = 128

// retire remembers the CAs that a node had before and does not have now.
func (s *State) retire(before, now [][]byte) {
	for _, der := range before {
		if !slices.ContainsFunc(now, func(other []byte) bool { return bytes.Equal(der, other) }) {
			// Views share the list.
			all := append(slices.Clip(s.view.Retired), der)
			s.view.Retired = all[max(0, len(all)-maxRetired):]
		}
	}
}

// authoritiesChanged notes the time of a change, once the list has been complete. The time may go back: that of a leader whose clock was ahead must not last.
func (s *State) authoritiesChanged(at time.Time) {
	if !s.view.AuthoritiesSince.IsZero() || s.view.AllAnnounced() {
		s.view.AuthoritiesSince = at
	}
}

// AllAnnounced reports whether every node has announced its issuing CA.
func (v *View) AllAnnounced() bool { return len(v.Nodes) > 0 && len(v.Authorities) == len(v.Nodes) }

// Issuing returns the certificates of the issuing CAs that count, DER. There are none until all nodes have announced theirs for the first time: so long, every CA
// below the root counts.
func (v *View) Issuing() [][]byte {
	if v.AuthoritiesSince.IsZero() {
		return nil
	}
	var out [][]byte
	for _, name := range slices.Sorted(maps.Keys(v.Authorities)) {
		out = append(out, v.Authorities[name].Own...)
	}
	return out
}

// Roots returns the root certificate, DER, and what leads from it to those that it has replaced: holders of older tokens know only those.
func (v *View) Roots() [][]byte { return append([][]byte{v.Root}, v.FormerRoots...) }

// addAuthorities adds the nodes' issuing CAs and the root to what a state tells.
func (v *View) addAuthorities(p *hansev1.State) {
	p.Root, p.FormerRoots, p.RetiredAuthorities, p.Authorities = v.Root, v.FormerRoots, v.Retired, nil
	for _, name := range slices.Sorted(maps.Keys(v.Authorities)) {
		p.Authorities = append(p.Authorities, codec.NodeAuthorityToProto(name, v.Authorities[name]))
	}
	if !v.AuthoritiesSince.IsZero() {
		p.AuthoritiesSince = timestamppb.New(v.AuthoritiesSince)
	}
}

func (s *State) readAuthorities(p *hansev1.State) error {
	s.view.FormerRoots, s.view.Retired = p.GetFormerRoots(), p.GetRetiredAuthorities()
	for _, e := range p.GetAuthorities() {
		node, a, err := codec.NodeAuthorityFromProto(e)
		if err != nil {
			return err
		}
		s.view.Authorities[node] = a
	}
	if p.GetAuthoritiesSince() != nil {
		s.view.AuthoritiesSince = p.GetAuthoritiesSince().AsTime()
	}
	return codec.CheckRoots(p.GetFormerRoots())
}

func certifyToProto(c CertifyAuthorities) *hansev1.CertifyAuthorities {
	out := &hansev1.CertifyAuthorities{Roots: c.Roots}
	for _, x := range c.Certified {
		out.Certified = append(out.Certified, codec.NodeAuthorityToProto(x.Node, model.NodeAuthority{Own: [][]byte{x.Own}, ByRoot: x.ByRoot}))
	}
	return out
}

func certifyFromProto(p *hansev1.CertifyAuthorities) (Command, error) {
	c := CertifyAuthorities{Roots: p.GetRoots()}
	for _, e := range p.GetCertified() {
		node, a, err := codec.NodeAuthorityFromProto(e)
		if err != nil {
			return nil, err
		}
		c.Certified = append(c.Certified, CertifiedAuthority{Node: node, Own: a.Own[0], ByRoot: a.ByRoot})
	}
	return c, nil
}
