// Package relay owns the end-to-end test and the benchmark of sites without an inbound address: relays, and HTTP proxies.
package relay
