package xds

import (
	"flag"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

var finishedDownloads = flag.Int("finished-downloads", 20, "how many of TestSlowReaders' downloads are read to their end")

func TestSlowReaders(t *testing.T) {
	t.Run("near", func(t *testing.T) { readSlowly(t, "alpha", 200) })
	t.Run("distant, before the proxy reacts", func(t *testing.T) { readSlowly(t, "beta", 10) })
}

func readSlowly(t *testing.T, from model.ClusterName, readers int) {
	const size, rounds, step = 24 << 20, 4, 256 << 10
	needEnvoy(t)
	var sent atomic.Int64
	url, envoys := startHosts(t, from, "sidecar", func(w http.ResponseWriter, r *http.Request) {
		for left := size; left > 0 && r.URL.Path == "/large"; left -= step {
			n, _ := io.CopyN(w, zeros{}, step)
			sent.Add(n)
		}
	}, nil)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 3 * time.Minute}
	var bodies []io.Reader
	for range readers {
		response, err := client.Get(url + "/large")
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = response.Body.Close() }()
		bodies = append(bodies, response.Body)
	}
	for range rounds {
		for _, body := range bodies {
			if _, err := io.CopyN(io.Discard, body, step); err != nil {
				t.Fatal(err)
			}
		}
		// Small requests continue until all buffers are full.
		for before := int64(0); before != sent.Load(); {
			before = sent.Load()
			for range 10 {
				if err := expect(client, "POST", url, 200, "")(); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	t.Logf("the server's Envoy has %d MiB, the client's %d MiB", anonymous(t, envoys[0].Pid)>>10,
		anonymous(t, envoys[1].Pid)>>10)
	for _, body := range bodies[:min(readers, *finishedDownloads)] {
		if n, err := io.Copy(io.Discard, body); err != nil || n != size-rounds*step {
			t.Fatalf("the rest has %d bytes: %v", n, err)
		}
	}
}
