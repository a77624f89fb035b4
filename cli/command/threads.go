package command

import (
	"os"
	"runtime"
)

// A pod without a CPU limit sees all cores of its node, but each thread costs memory: an Envoy worker has its own
// connection pools and state of every cluster, and a Go thread its own allocation caches.
const (
	memoryPerEnvoyThread = 256 << 20
	memoryPerGoThread    = 64 << 20
)

// EnvoyThreads returns the default number of Envoy's worker threads.
func EnvoyThreads() int {
	// Go's default follows the cores and the cgroup's CPU limit. The variable GOMAXPROCS is not meant for Envoy.
	own := runtime.GOMAXPROCS(0)
	runtime.SetDefaultGOMAXPROCS()
	cores := runtime.GOMAXPROCS(0)
	if own != cores {
		// Setting it also stops Go from following a CPU limit that changes.
		runtime.GOMAXPROCS(own)
	}
	return threadsFor(cores, MemoryLimit(), memoryPerEnvoyThread)
}

// limitThreads fits Go's scheduler to a memory limit, unless GOMAXPROCS is set.
func limitThreads(memory uint64) {
	cores := runtime.GOMAXPROCS(0)
	if threads := threadsFor(cores, memory, memoryPerGoThread); threads < cores && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(threads)
	}
}

// threadsFor returns one thread for each core, as far as the memory allows. A memory of zero is unknown.
func threadsFor(cores int, memory, perThread uint64) int {
	if memory == 0 {
		return cores
	}
	return max(1, min(cores, int(memory/perThread)))
}
