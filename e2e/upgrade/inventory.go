//go:build e2e

package upgrade

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/recorded"
)

// inventory is what every node lists, every agent says on its admin socket, and everybody measures, by who says it and where.
type inventory map[string]any

// agentPaths are what an agent's admin socket tells.
var agentPaths = []string{"/v1/workload-tokens", "/v1/vips", "/v1/gateways", "/v1/status", "/v1/bundles"}

// take asks everybody for everything.
func (w *world) take(ctx context.Context) (inventory, error) {
	paths, err := w.listPaths()
	if err != nil {
		return nil, err
	}
	client, err := suite.Operator(w.OperatorTokenFile())
	if err != nil {
		return nil, err
	}
	out := inventory{}
	for _, node := range w.of("server") {
		for _, path := range paths {
			if out[node.name+path], err = readAll(ctx, client, "https://"+node.at(7701)+path); err != nil {
				return nil, err
			}
		}
		// A node's record changes when it speaks another protocol version.
		delete(out[node.name+"/v1/nodes"].(map[string]any), "etags")
		// A bundle gains JWT keys, and so a new sequence.
		delete(out[node.name+"/v1/trust-domains"].(map[string]any), "etags")
	}
	for _, m := range w.members {
		text, err := suite.Get(ctx, http.DefaultClient, "http://"+m.health()+"/metrics")
		if err != nil {
			return nil, err
		}
		out[m.name+" metrics"] = metrics(text)
	}
	for _, agent := range w.of("agent") {
		client := suite.Socket(w.Data(agent.name), 10*time.Second)
		for _, path := range agentPaths {
			if out[agent.name+path], err = read(ctx, client, "http://agent"+path); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

// listsProxies returns an error unless each node lists every proxy as ready, or drainedProxy as draining.
func (w *world) listsProxies(i inventory) error {
	for _, node := range w.of("server") {
		for _, proxy := range w.of("proxy") {
			state := "ready"
			if proxy.name == drainedProxy {
				state = "draining"
			}
			want := map[string]any{"items": []any{map[string]any{"workload": proxy.name, state: true}}}
			if missing := recorded.Missing(want, i[node.name+"/v1/workloads"], nil); len(missing) > 0 {
				return fmt.Errorf("%s does not list %s as %s: %s", node.name, proxy.name, state, missing[0])
			}
		}
	}
	return nil
}

// momentary are the routes that tell how things are at the moment, or what one process has seen.
var momentary = map[string]bool{
	"/v1/watch": true, "/v1/events": true, "/v1/status": true, "/v1/acknowledged": true, "/v1/calls": true, "/v1/overview": true, "/v1/snapshot": true,
	"/v1/upgrade": true, "/v1/prometheus-targets": true, "/v1/provider-keys": true, "/v1/graph": true, "/v1/graph/history": true,
	"/v1/check": true,
}

// listPaths are the routes of the released API that list things: they have no parameter in their path, and need none behind it.
func (w *world) listPaths() ([]string, error) {
	data, err := os.ReadFile(filepath.Join(w.tree, "api/openapi.json"))
	if err != nil {
		return nil, err
	}
	var document struct {
		Paths map[string]struct {
			Get *struct {
				Parameters []struct {
					Required bool
				}
			}
		}
	}
	if err := json.Unmarshal(data, &document); err != nil {
		return nil, err
	}
	var out []string
	for path, routes := range document.Paths {
		needs := strings.Contains(path, "{") || routes.Get == nil
		if !needs {
			for _, p := range routes.Get.Parameters {
				needs = needs || p.Required
			}
		}
		if !needs && !momentary[path] {
			out = append(out, path)
		}
	}
	slices.Sort(out)
	return out, nil
}

// readAll reads an answer; of a list, all its pages.
func readAll(ctx context.Context, client *http.Client, url string) (any, error) {
	answer, err := read(ctx, client, url)
	list, ok := answer.(map[string]any)
	if err != nil || !ok {
		return answer, err
	}
	items, _ := list["items"].([]any)
	for next := list["continue"]; next != nil; {
		page, err := read(ctx, client, url+"?continue="+next.(string))
		if err != nil {
			return nil, err
		}
		more := page.(map[string]any)
		items, next = append(items, more["items"].([]any)...), more["continue"]
	}
	delete(list, "continue")
	if items != nil {
		list["items"] = items
	}
	return list, nil
}

func read(ctx context.Context, client *http.Client, url string) (any, error) {
	body, err := suite.Get(ctx, client, url)
	if err != nil {
		return nil, err
	}
	var out any
	return out, json.Unmarshal([]byte(body), &out)
}

// size is how many objects an inventory has.
func (i inventory) size() int {
	n := 0
	for _, answer := range i {
		switch a := answer.(type) {
		case []any:
			n += len(a)
		case map[string]any:
			if items, ok := a["items"].([]any); ok {
				n += len(items)
			} else {
				n++
			}
		}
	}
	return n
}

// lost lists what another inventory lacks.
func (i inventory) lost(later inventory) []string {
	var out []string
	for _, at := range slices.Sorted(maps.Keys(i)) {
		for _, what := range recorded.Missing(i[at], later[at], passing) {
			out = append(out, at+" "+what)
		}
	}
	return out
}

// passing are the fields that are different at each look, those that tell of a process, a session or a leader, which restarts end, those that say what
// a newer build is and can do, and the next expiry and the key of a workload, which change when its certificate is renewed.
var passing = map[string]bool{
	"ageSeconds": true, "connectSeconds": true, "probeSeconds": true, "probed": true, "producedAt": true, "since": true,
	// Agents get the verdicts of others only during a failure.
	"goodFor":    true,
	"commandMax": true, "protocolMin": true, "protocolMax": true, "agentVersion": true, "sequence": true,
	"earliestExpiry": true, "keyHash": true, "restartPending": true,
	"connected": true, "epoch": true, "instance": true, "leader": true, "node": true, "seq": true, "bytes": true,
}
