//go:build e2ekube

package kube

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hanse-mesh/hanse/e2e/kube/caller"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

// batchPause is the time between two batches of a client's requests.
const batchPause = time.Second

// podClient is a pod that sends one request to each of its addresses at a time, without retries.
type podClient struct {
	name, ip string
	in       *member
	calls    []caller.Call
	// guarded is the address of a service that admits only the client's namespace; empty for none.
	guarded string
}

// requestCounts are the results of all clients.
type requestCounts struct {
	sent, guarded, denied atomic.Int64
	// unconfirmed is set while a fault may keep the egress gateways from learning that pods still have their IPs.
	unconfirmed atomic.Bool
}

// posts returns a POST on a new connection and one on a pooled connection.
func posts(address, path string) []caller.Call {
	fresh := caller.Call{Protocol: caller.HTTP, Address: address, Method: http.MethodPost, Path: path}
	kept := fresh
	kept.Protocol, kept.Connection = caller.Pool, address+path
	return []caller.Call{fresh, kept}
}

// postsAndLines adds a new and a lasting TCP connection.
func postsAndLines(hosts ...string) (calls []caller.Call) {
	for _, host := range hosts {
		lines := host + ":81"
		calls = append(calls, posts(host+":80", "/")...)
		calls = append(calls, caller.Call{Protocol: caller.TCP, Address: lines},
			caller.Call{Protocol: caller.TCP, Address: lines, Connection: lines})
	}
	return calls
}

// send has the pod make calls. It does not use the API server, which may be down.
func (c podClient) send(calls []caller.Call, counts *requestCounts) error {
	tolerant := counts.unconfirmed.Load()
	body, err := json.Marshal(calls)
	if err != nil {
		return err
	}
	fromNode := &http.Transport{DialContext: c.in.DialContext, DisableKeepAlives: true}
	direct := &http.Client{Timeout: time.Minute, Transport: fromNode}
	response, err := direct.Post("http://"+c.ip+":8090", "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	var outcomes []caller.Outcome
	if err := json.NewDecoder(response.Body).Decode(&outcomes); err != nil {
		return err
	}
	for i, outcome := range outcomes {
		counts.sent.Add(1)
		guarded := calls[i].Address == c.guarded
		if guarded {
			counts.guarded.Add(1)
		}
		switch {
		case outcome == caller.Answered:
		case outcome == caller.Refused && guarded && (tolerant || counts.unconfirmed.Load()):
			counts.denied.Add(1)
		default:
			at := time.Now().Format(time.TimeOnly)
			err = errors.Join(err, fmt.Errorf("%s, %s: %+v: %s", at, c.name, calls[i], outcome))
		}
	}
	return err
}

// awaitServed waits until all of a client's requests succeed on new connections.
func (p *controlPlane) awaitServed(c podClient) {
	fresh := slices.DeleteFunc(slices.Clone(c.calls), func(call caller.Call) bool { return call.Connection != "" })
	suite.Eventually(p.t, c.name+" is served", func() error { return c.send(fresh, &requestCounts{}) })
}

// startClients starts a loop for each client, which fails the test with its first failed request.
func (p *controlPlane) startClients() (loops []*suite.Loop) {
	for _, c := range p.clients {
		p.awaitServed(c)
	}
	for _, c := range p.clients {
		loops = append(loops, suite.Repeat(p.t, batchPause, func() error { return c.send(c.calls, &p.counts) }))
	}
	return loops
}
