package rpc

import (
	"context"
	"net"
	"time"

	"github.com/hanse-mesh/hanse/internal/connect"
)

// redialAfter is the time without an answer after which another socket is tried.
const redialAfter = 2 * time.Second

// attempt is the result of one dial.
type attempt struct {
	conn net.Conn
	err  error
}

// dialDirect makes a TCP connection without a proxy.
func dialDirect(ctx context.Context, address string) (net.Conn, error) {
	return redial(ctx, func(ctx context.Context) (net.Conn, error) { return connect.TCP(ctx, address) })
}

// redial starts another attempt beside those that have no answer, again and again, and returns the first result.
//
// A Kubernetes Service or a load balancer picks a server for a socket's first packet and sends its repetitions there, too. Whoever dials just as that server
// goes would wait for the whole timeout, though its successor is there. Earlier attempts go on, as a slow line or name server may need the time.
func redial(ctx context.Context, dial func(context.Context) (net.Conn, error)) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, taken := make(chan attempt), make(chan struct{})
	defer close(taken)
	for {
		go func() {
			conn, err := dial(ctx)
			select {
			case results <- attempt{conn, err}:
			case <-taken:
				if err == nil {
					_ = conn.Close()
				}
			}
		}()
		select {
		case a := <-results:
			return a.conn, a.err
		case <-time.After(redialAfter):
		}
	}
}
