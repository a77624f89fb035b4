//go:build e2e

package e2e

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/federation/rest"
)

// TestRestoreOfALargeFederation measures backups of many policies and clusters, and that all of them come back: after they were deleted, and after the
// loss of all nodes. HANSE_E2E_POLICIES and HANSE_E2E_CLUSTERS are their numbers.
func TestRestoreOfALargeFederation(t *testing.T) {
	policies, clusters := setting(t, "HANSE_E2E_POLICIES", 4000, strconv.Atoi), setting(t, "HANSE_E2E_CLUSTERS", 50, strconv.Atoi)
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Minute)
	defer cancel()
	f := newFederation(t, ctx, 3, nil)
	const step = 1000
	for first := 0; first < policies; first += step {
		f.applyRules(ctx, first, min(first+step, policies))
	}
	f.joinMany(ctx, clusters)

	file := filepath.Join(f.dir, "large.snapshot")
	begun := time.Now()
	f.operate("snapshot", "save", file)
	saved := time.Since(begun)
	info, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	for first := 0; first < policies; first += step {
		f.applyRules(ctx, first, first)
	}
	for i := range clusters {
		if err := f.nodes[0].api.remove(ctx, fmt.Sprintf("/v1/clusters/c%d", i)); err != nil {
			t.Fatal(err)
		}
	}
	begun = time.Now()
	f.operate("snapshot", "restore", file, "--yes", "--readmit", "-o", "name")
	restored := time.Since(begun)
	f.holds(ctx, policies, clusters)

	f.lose()
	begun = time.Now()
	f.refound(ctx, file)
	refounded := time.Since(begun)
	f.holds(ctx, policies, clusters)
	t.Logf("%d policies and %d clusters: %d KiB, saved in %s, restored into the running federation in %s, three new nodes ready after %s", policies, clusters,
		info.Size()>>10, saved.Round(time.Millisecond), restored.Round(time.Millisecond), refounded.Round(time.Millisecond))
}

// applyRules makes the set of export rules of a range; an empty range deletes the set that begins there.
func (f *federation) applyRules(ctx context.Context, first, end int) {
	f.t.Helper()
	set := rest.Apply{Documents: []json.RawMessage{}, Prune: fmt.Sprintf("set-%d", first)}
	for i := first; i < end; i++ {
		set.Documents = append(set.Documents, fmt.Appendf(nil, `{"kind":"ExportRule","name":"rule-%d","spec":{"namespaces":["team-%d"],"services":["api","web"],"from":["*"],"to":["*"]}}`, i, i))
	}
	suite.Eventually(f.t, "a set is applied", func() error {
		r, err := f.nodes[0].api.do(ctx, http.MethodPost, "/v1/apply", set)
		if err == nil && r.status != http.StatusOK {
			err = fmt.Errorf("status %d: %.300s", r.status, r.body)
		}
		return err
	})
}

// joinMany lets clusters join, whose agents do not run.
func (f *federation) joinMany(ctx context.Context, count int) {
	f.t.Helper()
	numbers := make(chan int, count)
	for i := range count {
		numbers <- i
	}
	close(numbers)
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			for i := range numbers {
				name := fmt.Sprintf("c%d", i)
				key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
				for try := 0; err == nil && try < 5; try++ {
					var text string
					if text, err = f.nodes[0].tryToken(ctx, rest.NewToken{Kind: model.TokenCluster, Cluster: name, ExportNamespaces: []string{"*"}}); err == nil {
						if _, err = joinCluster(ctx, text, f.nodes[0], name, key); err == nil {
							break
						}
					}
				}
				if err != nil {
					f.t.Errorf("%s does not join: %v", name, err)
				}
			}
		})
	}
	group.Wait()
}

func (f *federation) holds(ctx context.Context, policies, clusters int) {
	f.t.Helper()
	var st rest.Status
	if _, err := f.nodes[0].api.get(ctx, "/v1/status?consistent=true", &st); err != nil {
		f.t.Fatal(err)
	}
	for path, want := range map[string]int{"/v1/export-rules": policies, "/v1/clusters": clusters} {
		got := 0
		for next := ""; ; {
			var list rest.List[json.RawMessage]
			if _, err := f.nodes[0].api.get(ctx, path+"?limit=1000&continue="+next, &list); err != nil {
				f.t.Fatal(err)
			}
			got += len(list.Items)
			if next = list.Continue; next == "" {
				break
			}
		}
		if got != want {
			f.t.Errorf("%s has %d objects, not %d", path, got, want)
		}
	}
}
