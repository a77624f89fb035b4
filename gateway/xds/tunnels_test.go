package xds

import (
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// testWaitingDatagrams has sessions wait for the tunnels of a frozen gateway while all that leads them changes: an Envoy whose listener goes from
// under such a session crashes soon after.
func testWaitingDatagrams(t *testing.T, p *pods) {
	own := p.far.OwnExports[0]
	own.CreatedAt, own.SessionAffinity = time.Unix(1, 0), "ClientIP"
	pod := p.pod("near-0")
	changes := map[string]func(*snapshot.Inputs){
		"affinity":    func(in *snapshot.Inputs) { in.OwnExports = []model.ServiceExport{own} },
		"an own pod":  func(in *snapshot.Inputs) { in.Workloads = append(in.Workloads[:1:1], pod) },
		"no exporter": func(in *snapshot.Inputs) { in.Imports = nil },
	}
	for what, change := range changes {
		eventually(t, "datagram", asked(p.at(udpPort), "far-"))
		thaw := freeze(t, p.envoys["gate"])
		p.begin(t, 3)
		in := p.near
		change(&in)
		p.push(in, "egress")
		eventually(t, what, p.envoys["egress"].Settled)
		thaw()
		p.push(p.near, "egress")
		eventually(t, "the first configuration", p.envoys["egress"].Settled)
	}
	eventually(t, "datagram", asked(p.at(udpPort), "far-"))
}

// begin sends datagrams from new sockets until there are n more sessions to another cluster. A socket that gets the port of an earlier one, here or in
// Envoy, continues that one's session.
func (p *pods) begin(t *testing.T, n int) {
	const sessions = "udp.tunnels.downstream_sess_total"
	before := p.stat(sessions)
	eventually(t, "sessions", func() error {
		conn := fixture.Must(net.Dial("udp", p.at(udpPort)))
		defer func() { _ = conn.Close() }()
		fixture.Must(io.WriteString(conn, "ping"))
		if now := p.stat(sessions); now < before+n {
			return fmt.Errorf("%d of %d", now-before, n)
		}
		return nil
	})
}
