package suite

import (
	"io"
	"net"
)

// Forward joins each connection of a listener to one from dial, as a TCP load balancer does. It returns when the
// listener is closed.
func Forward(listener net.Listener, dial func() (net.Conn, error)) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		go forward(client, dial)
	}
}

func forward(client net.Conn, dial func() (net.Conn, error)) {
	defer func() { _ = client.Close() }()
	server, err := dial()
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	}()
	_, _ = io.Copy(client, server)
}
