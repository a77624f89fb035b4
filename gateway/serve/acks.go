package serve

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// maxReason is the largest length in bytes of a refusal's reason; longer ones are cut.
const maxReason = 4096

// rejected is one resource that a client refuses. An empty name stands for a response that carried no resource.
type rejected struct{ typeURL, name string }

// rejections are a stream's current refusals. Resources that were refused together share one Nack until each is acknowledged.
type rejections map[rejected]*model.Nack

// answer handles the client's answer to a response; nack is nil when the response was accepted. It returns the response, and whether an answer with this nonce
// was expected. Acceptance ends the rejections of the resources that the response carried or removed.
func (s *session) answer(typeURL, nonce string, nack *model.Nack) (receipt, bool) {
	u := s.subscription(typeURL)
	if u == nil {
		return receipt{}, false
	}
	i := slices.IndexFunc(u.unanswered, func(r receipt) bool { return r.nonce == nonce })
	if i < 0 {
		return receipt{}, false
	}
	r := u.unanswered[i]
	u.unanswered, u.owed = slices.Delete(u.unanswered, i, i+1), u.owed-r.size()
	if nack == nil {
		if len(s.nacks) > 0 {
			for _, name := range slices.Concat([]string{""}, r.names, r.removed) {
				delete(s.nacks, rejected{typeURL, name})
			}
		}
		return r, true
	}
	if s.nacks == nil {
		s.nacks = rejections{}
	}
	if len(r.names) == 0 {
		s.nacks[rejected{typeURL, ""}] = nack
	}
	for _, name := range r.names {
		s.nacks[rejected{typeURL, name}] = nack
	}
	u.rejected(r)
	return r, true
}

// Resend sends the resources of a type that clients of the class reject once more, for when the cause may be gone: a port that was in use, for example.
func (c *Cache) Resend(name, typeURL string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.class(name).sessions {
		for r := range s.nacks {
			if u := s.subscription(typeURL); u != nil && r.typeURL == typeURL {
				u.retry = append(u.retry, []string{r.name})
			}
		}
		c.wake(s)
	}
}

// Nacks returns what clients of the class refuse now, oldest first. A refusal ends when the client accepts another version of the
// resource or its removal, or when its stream closes.
func (c *Cache) Nacks(name string) []model.Nack {
	c.mu.Lock()
	defer c.mu.Unlock()
	cl, ok := c.classes[name]
	if !ok {
		return nil
	}
	distinct := map[*model.Nack]struct{}{}
	for _, s := range cl.sessions {
		for _, n := range s.nacks {
			distinct[n] = struct{}{}
		}
	}
	var out []model.Nack
	for n := range maps.Keys(distinct) {
		out = append(out, *n)
	}
	slices.SortFunc(out, func(a, b model.Nack) int {
		return cmp.Or(a.At.Compare(b.At), strings.Compare(a.TypeURL, b.TypeURL), strings.Compare(a.Reason, b.Reason))
	})
	return out
}

// Settled reports whether every stream of the class, of which there is at least one, has acknowledged all that it asked for of the
// class's present set, and refuses nothing.
func (c *Cache) Settled(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	cl, ok := c.classes[name]
	if !ok || len(cl.sessions) == 0 {
		return false
	}
	for _, s := range cl.sessions {
		if !s.settled() {
			return false
		}
	}
	return true
}

// Holds reports whether every stream of the class, of which there is at least one, has asked for a resource of the present set and accepted it.
func (c *Cache) Holds(class, typeURL, name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	cl := c.classes[class]
	if cl == nil || !cl.holds(typeURL, name) {
		return false
	}
	if typeURL != resource.ListenerType {
		return true
	}
	// Envoy accepts a listener before it has its routes, and gives it no connection until then.
	lacks := func(routes *resource.Resource) bool { return !cl.holds(resource.RouteType, routes.Name) }
	return !slices.ContainsFunc(cl.set.DetachedRoutes(name), lacks)
}

func (cl *class) holds(typeURL, name string) bool {
	if len(cl.sessions) == 0 || cl.set.Find(typeURL, name) == nil {
		return false
	}
	for _, s := range cl.sessions {
		u := s.subscription(typeURL)
		if u == nil || u.fresh || !u.wants(name) || s.nacks[rejected{typeURL, name}] != nil {
			return false
		}
		if _, stale := u.stale[name]; stale || slices.ContainsFunc(u.unanswered, func(r receipt) bool { return slices.Contains(r.names, name) }) {
			return false
		}
	}
	return true
}

// clip cuts a client's reason to maxReason, and makes it valid UTF-8.
func clip(reason string) string {
	if len(reason) > maxReason {
		reason = reason[:maxReason]
	}
	return strings.ToValidUTF8(reason, "")
}
