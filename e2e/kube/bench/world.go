package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
)

const nodes = 3

// world is everything that runs: the federation's nodes, and clusters that are an API server with an agent each.
type world struct {
	*local.Federation
	apiserver string
}

func newWorld(hanse, envoy, apiserver string) (*world, error) {
	// A short path: Unix sockets live below it.
	dir, err := os.MkdirTemp("", "hanse-bench-")
	if err != nil {
		return nil, err
	}
	federation, err := local.New(local.Config{Name: "bench.test", Hanse: hanse, Envoy: envoy, Dir: dir})
	return &world{federation, apiserver}, err
}

// raiseFederation starts the nodes, and lets every cluster call everything.
func (w *world) raiseFederation(ctx context.Context) error {
	var tokens []string
	for i := range nodes {
		n, token := w.NewNode(fmt.Sprint("node-", i+1), region(i+1)), ""
		if i == 0 {
			var err error
			if tokens, err = w.Found(ctx, n); err != nil {
				return err
			}
		} else {
			token = tokens[i-1]
		}
		if err := w.StartNode(n, token); err != nil {
			return err
		}
		if err := local.WaitReady(ctx, 30*time.Second, n.Health); err != nil {
			return err
		}
	}
	return w.Apply(ctx, "kind: ExportRule\nname: everything\nspec: {from: [\"*\"], namespaces: [\"*\"], to: [\"*\"]}\n")
}

func region(i int) string { return fmt.Sprint("r", i) }

// get returns a page; the error tells of a status that is not 200.
func get(ctx context.Context, client *http.Client, url string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	var body bytes.Buffer
	if _, err := body.ReadFrom(response.Body); err != nil {
		return "", err
	}
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s answers %s", url, response.Status)
	}
	return strings.TrimSpace(body.String()), err
}
