//go:build e2e

package relay

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
)

// A handshake from plant to office takes three round trips of 400 ms, which exceeds the usual connect timeout.
func TestDistantRelays(t *testing.T) {
	network, err := wan.New("hub", cloud, edge, plant, office)
	suite.Must(t, err)
	t.Cleanup(network.Close)
	regions := map[string]*wan.Region{"": network.Region("hub")}
	for _, site := range sites {
		regions[site] = network.Region(site)
	}
	for _, relay := range []string{cloud, edge} {
		network.Set(plant, relay, wan.Conditions{Delay: 400 * time.Millisecond})
	}
	w := newWorld(t, regions)
	w.raise()
	w.reachesBoth()
}

// nameRelay has a relay advertise a host name, by which alone the HTTP proxy allows it.
func (w *world) nameRelay(relay string) {
	w.named = relay
	hosts := filepath.Join(suite.Dir(), "hosts")
	suite.Must(w.t, os.WriteFile(hosts, []byte(w.host(relay).Address+" "+relayName+"\n"), 0o600))
	// The suite has a mount namespace of its own, which the mount must not leave.
	suite.Must(w.t, syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""))
	suite.Must(w.t, syscall.Mount(hosts, "/etc/hosts", "", syscall.MS_BIND, ""))
	w.t.Cleanup(func() { _ = syscall.Unmount("/etc/hosts", syscall.MNT_DETACH) })
}

const relayName = "relay.company.test"

// advertised returns the address at which clients reach a relay.
func (w *world) advertised(relay string) string {
	if relay == w.named {
		return fmt.Sprint(relayName, ":", port(relay, gatewayPort))
	}
	return w.site(relay).Gateway
}
