// Package serve owns the delta xDS streams to Envoys and relays: who subscribed to what, what each client holds, and what it must be
// told next.
//
// It does not use go-control-plane's server and caches. They encode each response for each stream, copy a stream's state on every acknowledgement, and deviate
// from the protocol: a name that is subscribed again must be sent again, a missing one must be answered, and types must keep their order on a stream.
package serve

import (
	"cmp"
	"slices"
	"sync"

	"github.com/hanse-mesh/hanse/gateway/xds"
)

// Cache holds one complete set of resources per class and the state of every stream. Streams of one class receive the same resources; the server's
// ClassOf determines a stream's class. All methods are safe for concurrent use.
type Cache struct {
	// ForEnvoy paces the responses as an Envoy needs it: see pacing.go. It must be set before the first stream. A relay gets each change at once and as a whole.
	ForEnvoy bool

	mu      sync.Mutex
	classes map[string]*class
}

// class is one set and the streams that receive it.
type class struct {
	// set is what the streams' states refer to. It is not served before the first Set, or after Drop.
	set      xds.Layers
	served   bool
	sessions map[*session]struct{}
}

// NewCache returns a cache that knows no class.
func NewCache() *Cache { return &Cache{classes: map[string]*class{}} }

// Set replaces the complete set of a class and sends what changed, by version, to the streams that asked for it: additions in the
// order of xds.Types, after them removals in the reverse order. Types outside xds.Types are not served. The resources must not be
// changed afterwards.
func (c *Cache) Set(name string, r xds.Resources) {
	sorted := make(xds.Resources, len(r))
	for _, t := range xds.Types {
		sorted[t] = xds.Sorted(slices.Clone(r[t]))
	}
	c.SetAll(map[string]xds.Layers{name: {sorted}})
}

// SetAll is Set for several classes, whose layers are sorted. Layers that they share are compared once.
func (c *Cache) SetAll(sets map[string]xds.Layers) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := differences{}
	for name, next := range sets {
		cl := c.class(name)
		prev, resumed := cl.set, !cl.served
		cl.set, cl.served = next, true
		for s := range cl.sessions {
			marked := resumed
			for _, u := range s.ordered {
				for i := 0; !u.fresh && i < max(len(prev), len(next)); i++ {
					marked = u.mark(known.between(listOf(prev, i, u.typeURL), listOf(next, i, u.typeURL)), prev) || marked
				}
			}
			if marked || s.pending() {
				s.signal()
			}
		}
	}
}

// Drop forgets the set of a class. Its streams keep what they hold and hear nothing until the next Set: stale beats partial.
func (c *Cache) Drop(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cl, ok := c.classes[name]; ok {
		cl.served = false
		c.release(name, cl)
	}
}

// open registers a stream of a class.
func (c *Cache) open(name string) *session {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &session{class: c.class(name), name: name, paced: c.ForEnvoy, wake: make(chan struct{}, 1)}
	s.class.sessions[s] = struct{}{}
	return s
}

// close forgets a stream.
func (c *Cache) close(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(s.class.sessions, s)
	c.release(s.name, s.class)
}

// class returns the named class, made when it is new; c.mu is held.
func (c *Cache) class(name string) *class {
	cl, ok := c.classes[name]
	if !ok {
		cl = &class{sessions: map[*session]struct{}{}}
		c.classes[name] = cl
	}
	return cl
}

// release frees a class that holds nothing; c.mu is held.
func (c *Cache) release(name string, cl *class) {
	if !cl.served && len(cl.sessions) == 0 {
		delete(c.classes, name)
	}
}

func listOf(l xds.Layers, i int, typeURL string) []*xds.Resource {
	if i >= len(l) {
		return nil
	}
	return l[i][typeURL]
}

// differences caches the names that differ between two lists, by the lists' identity.
type differences map[[2]identity][]string

type identity struct {
	first  **xds.Resource
	length int
}

func identityOf(list []*xds.Resource) identity {
	if len(list) == 0 {
		return identity{}
	}
	return identity{&list[0], len(list)}
}

func (d differences) between(prev, next []*xds.Resource) []string {
	key := [2]identity{identityOf(prev), identityOf(next)}
	names, known := d[key]
	if !known && key[0] != key[1] {
		xds.Differing(prev, next, func(r *xds.Resource) string { return r.Name }, func(was, is *xds.Resource) {
			if was == nil || is == nil || was.Version != is.Version {
				names = append(names, cmp.Or(was, is).Name)
			}
		})
		d[key] = names
	}
	return names
}
