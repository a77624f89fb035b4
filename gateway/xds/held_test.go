package xds

import (
	"bufio"
	"errors"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
)

// heldConnection sends HTTP/1.1 requests, one at a time, on one connection that is never opened again. It shows whether
// Envoy keeps a connection. A count of http.Transport's connections does not: the transport itself discards one if its
// writing goroutine gets no CPU for 50 ms.
type heldConnection struct {
	conn      net.Conn
	responses *bufio.Reader
}

// holdConnection returns a client whose requests fail once Envoy closes their connection, or announces that it will.
func holdConnection(t *testing.T, address string) *http.Client {
	t.Helper()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
	suite.Must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return &http.Client{Transport: heldConnection{conn, bufio.NewReader(conn)}}
}

func (c heldConnection) RoundTrip(request *http.Request) (*http.Response, error) {
	if err := c.conn.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
		return nil, err
	}
	if err := request.Write(c.conn); err != nil {
		return nil, err
	}
	response, err := http.ReadResponse(c.responses, request)
	if err != nil {
		return nil, err
	}
	if response.Close {
		return nil, errors.Join(errors.New("the response ends the connection"), response.Body.Close())
	}
	return response, nil
}
