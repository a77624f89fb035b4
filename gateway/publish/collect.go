package publish

import (
	"runtime"
	"runtime/metrics"
	"sync"
)

// The shares of the heap's room for garbage between which CollectAhead collects. From the second on, the runtime may have begun a collection itself.
const collectFrom, collectUntil = 0.62, 0.7

// collecting is held during CollectAhead, as each call of runtime.GC makes a collection of its own.
var collecting sync.Mutex

// CollectAhead runs the garbage collector if it is nearly due. It is for Config.Sent. Otherwise the garbage of a change starts the collector, so that one
// change in 30 takes twice as long to reach its proxies.
func CollectAhead() {
	if !collecting.TryLock() {
		return
	}
	defer collecting.Unlock()
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/goal:bytes"}}
	metrics.Read(heap)
	live, used, goal := float64(heap[0].Value.Uint64()), float64(heap[1].Value.Uint64()), float64(heap[2].Value.Uint64())
	if share := (used - live) / (goal - live); share >= collectFrom && share < collectUntil {
		runtime.GC()
	}
}
