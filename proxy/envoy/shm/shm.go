// Package shm owns the name of the shared memory that an Envoy needs for hot restarts. It is the only file of an Envoy
// outside its directory, so whoever kills a proxy for good must remove it too.
package shm

import (
	"fmt"
	"hash/crc32"
)

// BaseID returns the --base-id of the Envoy in a directory, which separates it from others on the machine.
func BaseID(dir string) uint32 { return crc32.ChecksumIEEE([]byte(dir)) % 100_000_000 }

// Path returns the shared memory of the Envoy in a directory. Envoy multiplies its base ID by ten.
func Path(dir string) string { return fmt.Sprintf("/dev/shm/envoy_shared_memory_%d", 10*BaseID(dir)) }
