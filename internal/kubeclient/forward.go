package kubeclient

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"
)

// DialPod connects to a TCP port of a pod through the API server, without a local listener. ctx limits only the dial.
func (c *Clients) DialPod(ctx context.Context, pod *corev1.Pod, port int) (net.Conn, error) {
	dialer, err := c.forwarder(pod)
	if err != nil {
		return nil, err
	}
	type result struct {
		conn net.Conn
		err  error
	}
	// client-go's dialers take no context, so a late connection is closed here.
	dialed := make(chan result)
	go func() {
		conn, err := forward(dialer, port)
		select {
		case dialed <- result{conn, err}:
		case <-ctx.Done():
			if err == nil {
				_ = conn.Close()
			}
		}
	}()
	select {
	case r := <-dialed:
		return r.conn, r.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// forwarder returns a dialer that uses WebSocket, which passes most proxies, and SPDY for API servers before Kubernetes 1.31.
func (c *Clients) forwarder(pod *corev1.Pod) (httpstream.Dialer, error) {
	address := c.core.RESTClient().Post().Namespace(pod.Namespace).Resource("pods").Name(pod.Name).SubResource("portforward").URL()
	websocket, err := portforward.NewSPDYOverWebsocketDialerForStreaming(address, c.config)
	if err != nil {
		return nil, err
	}
	transport, upgrader, err := spdy.RoundTripperFor(c.config)
	if err != nil {
		return nil, err
	}
	older := spdy.NewDialerForStreaming(upgrader, &http.Client{Transport: transport}, http.MethodPost, address)
	return portforward.NewFallbackDialerForStreaming(websocket, older, needsSPDY), nil
}

// forward opens a session with one connection, which consists of an error stream and a data stream.
func forward(dialer httpstream.Dialer, port int) (net.Conn, error) {
	session, _, err := dialer.Dial(portforward.PortForwardProtocolV1Name)
	if err != nil {
		return nil, err
	}
	var streams [2]httpstream.Stream
	for n, kind := range []string{corev1.StreamTypeError, corev1.StreamTypeData} {
		header := http.Header{}
		header.Set(corev1.StreamType, kind)
		header.Set(corev1.PortHeader, strconv.Itoa(port))
		header.Set(corev1.PortForwardRequestIDHeader, "0")
		if streams[n], err = session.CreateStream(header); err != nil {
			return nil, errors.Join(err, session.Close())
		}
	}
	near, far := net.Pipe()
	conn := &forwarded{Conn: near}
	go func() {
		_, _ = io.Copy(streams[1], far)
		_ = session.Close()
	}()
	go func() {
		_, _ = io.Copy(far, streams[1])
		_ = streams[1].Close()
		if text, _ := io.ReadAll(streams[0]); len(text) > 0 {
			conn.failure.Store(new(errors.New(string(text))))
		}
		_ = far.Close()
	}()
	return conn, nil
}

// forwarded is a connection to a pod. It is one end of a pipe, because streams have no deadlines.
type forwarded struct {
	net.Conn
	// failure is the kubelet's reason for ending the connection, such as a closed port.
	failure atomic.Pointer[error]
}

func (f *forwarded) Read(p []byte) (int, error) { return f.explain(f.Conn.Read(p)) }

func (f *forwarded) Write(p []byte) (int, error) { return f.explain(f.Conn.Write(p)) }

// explain replaces the pipe's error with the kubelet's.
func (f *forwarded) explain(n int, err error) (int, error) {
	if failure := f.failure.Load(); err != nil && failure != nil {
		err = *failure
	}
	return n, err
}
