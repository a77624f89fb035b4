package public

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"time"
)

// limiter counts the queries of each /24 or /56 in the present second. It has a fixed size, because sources can be forged; networks that share a
// counter do so for one second only.
type limiter struct {
	mu     sync.Mutex
	second time.Time
	seed   maphash.Seed
	counts [1 << 14]uint32
}

// count adds a query and returns its number.
func (l *limiter) count(from netip.Addr, now time.Time) uint32 {
	bits := 56
	if from = from.Unmap(); from.Is4() {
		bits = 24
	}
	network, _ := from.Prefix(bits)
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.second).Abs() >= time.Second {
		l.second, l.seed = now, maphash.MakeSeed()
		clear(l.counts[:])
	}
	n := &l.counts[maphash.Comparable(l.seed, network)%uint64(len(l.counts))]
	*n++
	return *n
}
