// Package standby owns the tests of a VM site's two agents with real processes and Envoys. 'make e2e-standby' runs them.
package standby
