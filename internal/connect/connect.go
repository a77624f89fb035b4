// Package connect owns outgoing connections: to names with several addresses, through HTTP proxies (RFC 9110, section
// 9.3.6), and the choice between a proxy and a direct connection.
package connect

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/hanse-mesh/hanse/internal/process"
)

// maxResponse bounds the header of a proxy's response, in bytes.
const maxResponse = 64 << 10

// Dial makes one connection. It must return when ctx ends.
type Dial func(ctx context.Context) (net.Conn, error)

// Refusal is a response to CONNECT other than 200.
type Refusal struct {
	Code   int
	Status string
}

func (r *Refusal) Error() string {
	if r.Code == http.StatusProxyAuthRequired {
		return "it responded with " + r.Status + ": put valid credentials into its URL, as http://USER:PASSWORD@HOST:PORT"
	}
	return "it responded with " + r.Status
}

// Through connects to an address through a proxy, with the credentials in its URL.
func Through(ctx context.Context, proxy *url.URL, address string) (net.Conn, error) {
	port := map[string]string{"http": "80", "https": "443"}[proxy.Scheme]
	if port == "" {
		return nil, fmt.Errorf("proxy scheme %q is not supported: use an http:// proxy", proxy.Scheme)
	}
	if proxy.Port() != "" {
		port = proxy.Port()
	}
	conn, err := TCP(ctx, net.JoinHostPort(proxy.Hostname(), port))
	if err != nil {
		return nil, err
	}
	if proxy.Scheme == "https" {
		conn = tls.Client(conn, &tls.Config{ServerName: proxy.Hostname(), MinVersion: tls.VersionTLS12})
	}
	header := http.Header{}
	if u := proxy.User; u != nil {
		password, _ := u.Password()
		header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(u.Username()+":"+password)))
	}
	if err := Ask(ctx, conn, address, header); err != nil {
		return nil, err
	}
	return conn, nil
}

// Ask sends CONNECT on a connection, and waits for the response. It closes the connection if that fails. header may be nil.
func Ask(ctx context.Context, conn net.Conn, address string, header http.Header) error {
	// Closing the connection ends the exchange when ctx ends.
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	req := &http.Request{Method: http.MethodConnect, URL: &url.URL{Host: address}, Host: address, Header: http.Header{"User-Agent": {"hanse/" + process.Version}}}
	for name, values := range header {
		req.Header[name] = values
	}
	err := exchange(conn, req)
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		_ = conn.Close()
	}
	return err
}

func exchange(conn net.Conn, req *http.Request) error {
	if err := req.Write(conn); err != nil {
		return err
	}
	// In TLS the client speaks first: no bytes follow the response's header that the reader could have buffered.
	response, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxResponse)), req) //nolint:bodyclose // The body is the connection.
	if err != nil {
		return fmt.Errorf("its response cannot be read: %w", err)
	}
	if response.StatusCode != http.StatusOK {
		return &Refusal{response.StatusCode, response.Status}
	}
	return nil
}

// Race dials in two ways, and starts the second when the first has failed or has had its head start. It returns the first connection and the index of its
// way, or no connection and both errors.
func Race(ctx context.Context, headStart time.Duration, first, second Dial) (conn net.Conn, way int, errs [2]error) {
	type result struct {
		conn net.Conn
		way  int
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, decided := make(chan result), make(chan struct{})
	defer close(decided)
	begin := func(way int, dial Dial) {
		conn, err := dial(ctx)
		select {
		case results <- result{conn, way, err}:
		case <-decided:
			if err == nil {
				_ = conn.Close()
			}
		}
	}
	go begin(0, first)
	for due := time.After(headStart); errs[0] == nil || errs[1] == nil; {
		select {
		case r := <-results:
			if errs[r.way] = r.err; r.err == nil {
				return r.conn, r.way, [2]error{}
			}
		case <-due:
		}
		if due != nil {
			due = nil
			go begin(1, second)
		}
	}
	return nil, 0, errs
}
