package serve

import (
	"io"
	"net"
	"testing"

	"golang.org/x/net/http2"

	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestEnvoysPingsKeepItsConnection(t *testing.T) {
	socket := fixture.Listen(t)
	server := NewServer(NewCache(), Config{}).NewGRPCServer()
	go func() { _ = server.Serve(socket) }()
	defer server.Stop()
	conn := fixture.Must(new(net.Dialer).DialContext(t.Context(), "tcp", socket.Addr().String()))
	defer func() { _ = conn.Close() }()
	fixture.Must(io.WriteString(conn, http2.ClientPreface))
	framer := http2.NewFramer(conn, conn)
	if err := framer.WriteSettings(); err != nil {
		t.Fatal(err)
	}
	for ping := range 10 {
		if err := framer.WritePing(false, [8]byte{}); err != nil {
			t.Fatal(err)
		}
		for acknowledged := false; !acknowledged; {
			frame, err := framer.ReadFrame()
			if err != nil || frame.Header().Type == http2.FrameGoAway {
				t.Fatalf("ping %d: %v, %v", ping, frame, err)
			}
			acknowledged = frame.Header().Type == http2.FramePing
		}
	}
}
