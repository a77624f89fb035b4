//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/token"
)

// api is one node's REST API in the hands of an operator.
type api struct {
	address, credential string
	http                *http.Client
}

// reply is what a node answered.
type reply struct {
	status int
	// index is the header Hanse-Index; 0 when there is none.
	index uint64
	body  []byte
	// wait is how long the node asks its caller to wait before the next request; 0 when it does not.
	wait time.Duration
	// untouched is whether the node says that it has done nothing and that the same request may succeed in a moment.
	untouched bool
}

// later reports whether a write met no leader, or lost it on the way.
func (r reply) later() bool {
	return r.status == http.StatusServiceUnavailable || r.status == http.StatusGatewayTimeout
}

// newAPI trusts whom the operator's token pins, as the command line does.
func newAPI(address, credential string) (*api, error) {
	t, err := token.Parse(credential)
	if err != nil {
		return nil, err
	}
	config := identity.PinnedClientTLS(t.Pin)
	config.NextProtos = []string{"http/1.1"}
	transport := &http.Transport{TLSClientConfig: config, MaxIdleConnsPerHost: 64}
	return &api{address: address, credential: credential, http: &http.Client{Transport: transport, Timeout: 10 * time.Second}}, nil
}

// do sends one request to this node and no other. An error means that no whole answer came.
func (a *api) do(ctx context.Context, method, path string, in any) (reply, error) {
	var body io.Reader
	if in != nil {
		data, err := json.Marshal(in)
		if err != nil {
			return reply{}, err
		}
		body = bytes.NewReader(data)
	}
	req, err := http.NewRequestWithContext(ctx, method, "https://"+a.address+path, body)
	if err != nil {
		return reply{}, err
	}
	req.Header.Set("Authorization", "Bearer "+a.credential)
	req.Header.Set("Content-Type", "application/json")
	resp, err := a.http.Do(req)
	if err != nil {
		return reply{}, err
	}
	defer func() { _ = resp.Body.Close() }()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return reply{}, err
	}
	index, _ := strconv.ParseUint(resp.Header.Get("Hanse-Index"), 10, 64)
	untouched := resp.StatusCode == http.StatusServiceUnavailable
	seconds, _ := strconv.Atoi(resp.Header.Get("Retry-After"))
	return reply{status: resp.StatusCode, index: index, body: data, wait: time.Duration(seconds) * time.Second, untouched: untouched}, nil
}

// patient sends a request as do does. When the node has too many requests, it waits for as long as the node asks and tries again.
func (a *api) patient(ctx context.Context, method, path string) (reply, error) {
	for {
		r, err := a.do(ctx, method, path, nil)
		if err != nil || r.status != http.StatusTooManyRequests || r.wait == 0 {
			return r, err
		}
		suite.Sleep(ctx, r.wait)
	}
}

// remove deletes what is at path.
func (a *api) remove(ctx context.Context, path string) error {
	r, err := a.patient(ctx, http.MethodDelete, path)
	if err == nil && r.status != http.StatusOK {
		err = fmt.Errorf("DELETE %s: status %d: %s", path, r.status, r.body)
	}
	return err
}

// get reads path into out and returns the index that the answer is not older than.
func (a *api) get(ctx context.Context, path string, out any) (index uint64, err error) {
	r, err := a.patient(ctx, http.MethodGet, path)
	if err != nil {
		return 0, err
	}
	if r.status != http.StatusOK {
		return 0, fmt.Errorf("GET %s: status %d: %s", path, r.status, r.body)
	}
	return r.index, json.Unmarshal(r.body, out)
}
