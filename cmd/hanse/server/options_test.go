package server

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestAdvertisedAddresses(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	const released, current = 6, model.CommandVersion
	for _, c := range []struct {
		flags   string
		version uint32
		// want has the addresses of gRPC, REST, Raft and gossip, or a part of the error.
		want string
	}{
		{"", current, "HOST:7700 HOST:7700 HOST:7700 HOST:7700"},
		{"", released, "HOST:7700 HOST:7701 HOST:7702 HOST:7703"},
		{"--advertise lb:443", current, "lb:443 lb:443 lb:443 lb:443"},
		{"--advertise lb:443", released, "lb:443 HOST:7701 HOST:7702 HOST:7703"},
		{"--advertise lb:443 --raft-listen 10.0.0.1:2", current, "lb:443 lb:443 lb:443 lb:443"},
		{"--advertise lb:443 --raft-advertise raft:2", current, "lb:443 lb:443 raft:2 lb:443"},
		{"--raft-listen 10.0.0.1:2", current, "HOST:7700 HOST:7700 10.0.0.1:2 HOST:7700"},
		{"--advertise lb:443 --gossip-advertise lb:443", released, "hanse upgrade commit"},
		{"--advertise lb:443 --raft-advertise lb:443", released, "hanse upgrade commit"},
		{"--advertise lb", current, `--advertise "lb" is not host:port`},
	} {
		var opts serverOptions
		var cmd cobra.Command
		opts.bind(&cmd)
		if err := cmd.ParseFlags(strings.Fields(c.flags)); err != nil {
			t.Fatal(err)
		}
		n, err := opts.node(c.version)
		got := strings.Join([]string{n.GRPCAddress, n.RESTAddress, n.RaftAddress, n.GossipAddress}, " ")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, strings.ReplaceAll(c.want, "HOST", host)) {
			t.Errorf("%q at version %d: got %s, want %s", c.flags, c.version, got, c.want)
		}
	}
}
