//go:build !linux

package daemon

// abortOnCrash does nothing, because roles run only on Linux.
func abortOnCrash() {}
