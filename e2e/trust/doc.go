// Package trust owns the tests of CA rotation, enrolment and SPIFFE with real processes and Envoys. 'make e2e-trust' runs them.
package trust
