//go:build e2e

package ingress

import (
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/keypair/keypairtest"
)

// An Envoy that is told that it is not ready asks its clients to close their connections.
func TestRestartsOfTheProxyCloseNoConnection(t *testing.T) {
	s := raise(t)
	d := newDoor(t, s)
	d.write(t, "a.crt", "a.key", keypairtest.New(t, "first", time.Hour))
	must(t, s.Apply(t.Context(), fmt.Sprintf(doorDocuments, portOf(d.http), portOf(d.tcp), portOf(d.https))))
	start := func() {
		must(t, s.StartIngress(t.Context(), s.EU, "door", d.ready, "shop/door", "--tls-dir", d.tlsDir))
		must(t, s.Await(t.Context(), "door", d.ready))
	}
	start()
	client := &http.Client{Transport: &http.Transport{}}
	t.Cleanup(client.CloseIdleConnections)
	visitor := suite.Repeat(t, 0, func() error { return keepsConnection(client, "http://"+d.http+"/cart") })
	for range 10 {
		s.Processes.KillOnly("door")
		start()
		visitor.Advance(20)
	}
	visitor.Stop()
}

// keepsConnection sends a request, and fails unless it succeeds and the server keeps the connection open.
func keepsConnection(client *http.Client, url string) error {
	response, err := client.Get(url)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return err
	}
	kept := response.StatusCode == http.StatusOK && !response.Close
	return suite.Expect(kept, "%s, connection closed: %t", response.Status, response.Close)
}
