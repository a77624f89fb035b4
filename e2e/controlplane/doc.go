// Package controlplane owns the test that faults of nodes and agents fail no request, and its converse: that machines
// which fail together with their agent stop counting as ready.
package controlplane
