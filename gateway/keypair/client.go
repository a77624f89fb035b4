package keypair

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/atomicfile"
	"github.com/hanse-mesh/hanse/internal/backoff"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/connect"
	"github.com/hanse-mesh/hanse/trust/identity"
)

const (
	connectTimeout = 5 * time.Second
	// outageNotice is the time for which failures are not reported, which covers a restart of the controller.
	outageNotice = 15 * time.Second
	maxBundle    = 64 << 20
	fetchedFile  = ".fetched"
)

// Client keeps a Gateway's Bundle in a directory, where it outlasts a restart of the container while the controller is down.
type Client struct {
	// Address is host:port of the ingress controller.
	Address  string
	Identity *identity.Source
	Dir      Dir
	Clock    clock.Clock
	// Report receives nil after each successful request, and the errors of a lasting outage.
	Report func(error)

	version string
}

// Fetched reports whether a Client has ever stored a whole bundle.
func (d Dir) Fetched() bool {
	_, err := os.Stat(d.path(fetchedFile))
	return err == nil
}

// Run polls until ctx ends.
func (c *Client) Run(ctx context.Context) {
	pauses, succeeded := backoff.Backoff{Min: 100 * time.Millisecond, Max: 2 * time.Second}, c.Clock.Now()
	for {
		switch err := c.poll(ctx); {
		case ctx.Err() != nil:
			return
		case err == nil:
			pauses.Reset()
			succeeded = c.Clock.Now()
			c.Report(nil)
		case c.Clock.Now().Sub(succeeded) > outageNotice:
			// Without a version, the next response comes at once and ends the report.
			c.version = ""
			c.Report(err)
		}
		_ = clock.Sleep(ctx, c.Clock, pauses.Next())
	}
}

// poll uses a new connection each time, so that both certificates are verified again.
func (c *Client) poll(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pollTime+2*connectTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+c.Address+keysPath, nil)
	if err != nil {
		return err
	}
	request.Header.Set("If-None-Match", c.version)
	transport := &http.Transport{
		DialContext:         (&connect.Dialer{Timeout: connectTimeout}).DialContext,
		TLSClientConfig:     c.Identity.ClientTLS(c.isController),
		TLSHandshakeTimeout: connectTimeout, DisableKeepAlives: true,
	}
	transport.TLSClientConfig.NextProtos = nil
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxBundle))
	if err != nil || response.StatusCode == http.StatusNotModified {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %.300s", response.Status, strings.TrimSpace(string(body)))
	}
	var bundle Bundle
	if err := json.Unmarshal(body, &bundle); err != nil {
		return err
	}
	if err = c.Dir.store(bundle); err == nil {
		c.version = response.Header.Get("ETag")
	}
	return err
}

func (c *Client) isController(id spiffeid.ID) error {
	if id.String() != model.WorkloadID(c.Identity.ID().TrustDomain().Name(), model.SystemNamespace, model.IngressControllerAccount) {
		return fmt.Errorf("%s is not the ingress controller", id)
	}
	return nil
}

// store removes the pairs that the bundle does not name. It keeps those that are nil in it: a restarted controller has no last good pair.
func (d Dir) store(bundle Bundle) error {
	err := d.storePasswords(bundle)
	for _, name := range d.Names() {
		if _, permitted := bundle[name]; !permitted {
			err = errors.Join(err, os.RemoveAll(d.path(name)))
		}
	}
	for name, pair := range bundle {
		if pair != nil && pair.Passwords == nil && filepath.IsLocal(name) {
			err = errors.Join(err, os.MkdirAll(d.path(name), 0o700),
				atomicfile.Write(d.path(name+keyFile), pair.Key, 0o600), atomicfile.Write(d.path(name+chainFile), pair.Chain, 0o600))
		}
	}
	if err != nil {
		return err
	}
	return os.WriteFile(d.path(fetchedFile), nil, 0o600)
}
