// Package global owns the end-to-end tests of GlobalNames and cluster drains: three sites on loopback addresses, with unbound as the resolver, and
// pebble and lego for certificates.
package global
