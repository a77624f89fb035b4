//go:build e2ekube

package kube

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/deploy/sample"
	"github.com/hanse-mesh/hanse/internal/netnstest"
)

// visitor makes connections from the network namespace of a pod, as its application would.
type visitor struct{ *netnstest.Namespace }

func (p pod) visitor(t *testing.T) visitor {
	pids, err := p.stage.first.Processes(p.stage.ctx, p.stage.namespace, p.name, "app")
	must(t, err)
	file, err := os.Open(fmt.Sprint("/proc/", pids[0], "/ns/net"))
	must(t, err)
	t.Cleanup(func() { _ = file.Close() })
	return visitor{&netnstest.Namespace{File: file}}
}

// target is an address of the sample application's HTTP or TCP port.
type target struct {
	address string
	http    bool
}

// visit is a connection to the sample application.
type visit struct {
	net.Conn
	reader *bufio.Reader
	http   bool
	// ended is closed when its HTTP stream has ended.
	ended chan struct{}
}

func (v visitor) open(w target, timeout time.Duration) (*visit, error) {
	c := &visit{http: w.http}
	if err := v.Do(func() (err error) { c.Conn, err = net.DialTimeout("tcp", w.address, timeout); return err }); err != nil {
		return nil, err
	}
	c.reader = bufio.NewReader(c)
	return c, c.SetDeadline(time.Now().Add(timeout))
}

func (c *visit) get(path string) (io.ReadCloser, error) {
	_, _ = fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: app\r\n\r\n", path)
	r, err := http.ReadResponse(c.reader, nil)
	if err != nil {
		return nil, err
	}
	return r.Body, equal("status", r.StatusCode, http.StatusOK)
}

// server returns the name of the pod that responds.
func (c *visit) server() (string, error) {
	var a sample.Answer
	if !c.http {
		_, _ = fmt.Fprintln(c, "who")
		line, err := c.reader.ReadString('\n')
		_, _ = fmt.Sscan(line, &a.Region, &a.Instance)
		return a.Instance, err
	}
	body, err := c.get("/")
	if err == nil {
		err = json.NewDecoder(body).Decode(&a)
	}
	return a.Instance, err
}

// hold returns a TCP session, or an HTTP response that never ends.
func (v visitor) hold(t *testing.T, w target) *visit {
	c, err := v.open(w, time.Minute)
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	if !w.http {
		_, err := c.server()
		must(t, err)
		return c
	}
	body, err := c.get("/stream")
	must(t, errors.Join(err, c.SetDeadline(time.Time{})))
	c.ended = make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, body)
		close(c.ended)
	}()
	return c
}

// lasts reports whether a held connection still works.
func (c *visit) lasts() bool {
	if !c.http {
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		_, err := c.server()
		return err == nil
	}
	select {
	case <-c.ended:
		return false
	default:
		return true
	}
}

const failure = "failure"

// reach returns the pod that a new connection reaches.
func (v visitor) reach(w target, timeout time.Duration) (string, error) {
	c, err := v.open(w, timeout)
	if err != nil {
		return failure, err
	}
	defer func() { _ = c.Close() }()
	name, err := c.server()
	if err != nil {
		name = failure
	}
	return name, err
}

// servers returns the results of several connections.
func (v visitor) servers(w target) string {
	const connections, timeout = 12, 3 * time.Second
	seen := map[string]bool{}
	for i := 0; i < connections && !seen[failure]; i++ {
		name, _ := v.reach(w, timeout) // It does not matter how it fails.
		seen[name] = true
	}
	return strings.Join(slices.Sorted(maps.Keys(seen)), " ")
}
