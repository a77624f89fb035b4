package topology

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

var request = Request{Federation: "example.org", Image: "hanse:1"}

func empty(contexts ...string) (out []Cluster) {
	for _, c := range contexts {
		out = append(out, Cluster{Target: Target{Context: c}, ID: "id-" + c})
	}
	return out
}

func plan(t *testing.T, req Request, clusters []Cluster) []Record {
	t.Helper()
	records, err := Plan(req, clusters)
	if err != nil {
		t.Fatal(err)
	}
	return records
}

// installed returns clusters as a completed installation leaves them.
func installed(t *testing.T, req Request, contexts ...string) []Cluster {
	t.Helper()
	clusters := empty(contexts...)
	for n, r := range plan(t, req, clusters) {
		r.Pin, r.Founding = "aa", false
		clusters[n].Record = &r
	}
	return clusters
}

// shape has a word per cluster: its name, its number of nodes, "f" for the founder and "r" for replicas.
func shape(records []Record) string {
	var words []string
	for _, r := range records {
		words = append(words, fmt.Sprint(r.Cluster, r.Nodes, map[bool]string{true: "f"}[r.Founding], map[bool]string{true: "r"}[r.Replica]))
	}
	return strings.Join(words, " ")
}

func TestNodesArePlaced(t *testing.T) {
	unstarted := empty("a", "b")
	unstarted[1].Record = &plan(t, request, empty("b"))[0]
	for want, clusters := range map[string][]Cluster{
		"a3f":                 empty("a"),
		"a3f b1r":             unstarted,
		"a1f b1 c1":           empty("a", "b", "c"),
		"a1f b1 c1 d1 e1 f1r": empty("a", "b", "c", "d", "e", "f"),
		"b1r a3":              append(empty("b"), installed(t, request, "a")...),
		"c1 a3 b1r":           append(empty("c"), installed(t, request, "a", "b")...),
		"f1r a1 b1 c1 d1 e1":  append(empty("f"), installed(t, request, "a", "b", "c", "d", "e")...),
	} {
		if got := shape(plan(t, request, clusters)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSettingsAreKeptAndInherited(t *testing.T) {
	first, keep := request, true
	first.Export, first.KeepCoreDNS = []string{"shop"}, &keep
	first.Values = []Values{
		{"", map[string]any{"logLevel": "debug", "dns": map[string]any{"replicas": 1, "env": nil}}},
		{"a", map[string]any{"logLevel": "warn", "region": "north"}},
	}
	again := Request{Federation: "example.org", Values: []Values{{"", map[string]any{"dns": map[string]any{"replicas": 3}}}}}
	records := plan(t, again, append(installed(t, first, "a"), empty("b")...))
	for n, want := range []string{"warn north", "debug b"} {
		r, values := records[n], records[n].ChartValues()
		if r.Pin != "aa" || r.Shared.Image != "hanse:1" || !r.Shared.KeepCoreDNS || !reflect.DeepEqual(r.Shared.Export, []string{"shop"}) {
			t.Errorf("%+v", r)
		}
		if got := fmt.Sprint(values["logLevel"], " ", values["region"]); got != want || !reflect.DeepEqual(values["dns"], map[string]any{"replicas": 3, "env": nil}) {
			t.Errorf("%s has the values %v", r.Cluster, values)
		}
	}
}

func TestRequestsAreRejected(t *testing.T) {
	with := func(clusters []Cluster, change func(c *Cluster)) []Cluster {
		change(&clusters[len(clusters)-1])
		return clusters
	}
	values := func(cluster string, v map[string]any) Request {
		return Request{Federation: "example.org", Image: "hanse:1", Values: []Values{{cluster, v}}}
	}
	for want, c := range map[string]struct {
		req      Request
		clusters []Cluster
		kind     error
	}{
		"are the same cluster":      {request, with(empty("a", "b"), func(c *Cluster) { c.ID = "id-a" }), ErrInput},
		"two clusters are named a":  {request, with(empty("a", "b"), func(c *Cluster) { c.Name = "a" }), ErrInput},
		"--contexts NAME=gke_x":     {request, empty("gke_x"), ErrInput},
		"--image is required":       {Request{Federation: "example.org"}, empty("a"), ErrInput},
		"--export":                  {Request{Federation: "example.org", Image: "hanse:1", Export: []string{"Shop"}}, empty("a"), ErrInput},
		"not among --contexts":      {values("b", nil), empty("a"), ErrInput},
		"sets server.replicas":      {values("", map[string]any{"server": map[string]any{"replicas": 5}}), empty("a"), ErrInput},
		"cannot be changed to west": {values("a", map[string]any{"region": "west"}), installed(t, request, "a"), ErrConflict},
		"example.org, not other":    {Request{Federation: "other"}, installed(t, request, "a"), ErrConflict},
		"different federations":     {request, with(installed(t, request, "a", "b"), func(c *Cluster) { c.Record.Pin = "bb" }), ErrConflict},
		"did not create":            {request, with(empty("a"), func(c *Cluster) { c.Other = "an agent" }), ErrConflict},
		"cannot be renamed":         {request, with(installed(t, request, "a"), func(c *Cluster) { c.Name = "b" }), ErrConflict},
		"partly uninstalled":        {request, with(installed(t, request, "a"), func(c *Cluster) { c.Record.Ending = true }), ErrConflict},
	} {
		if _, err := Plan(c.req, c.clusters); !errors.Is(err, c.kind) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	shared := []Record{{Cluster: "a", Addresses: []string{"10.0.0.1:443"}}, {Cluster: "b", Addresses: []string{"10.0.0.1:443"}}}
	if err := CheckAddresses(shared); !errors.Is(err, ErrConflict) {
		t.Errorf("two nodes with one address: %v", err)
	}
}

func TestTargetsAreParsed(t *testing.T) {
	got, err := ParseTargets([]string{"eu", "us=arn:aws:eks:us-east-1:1:cluster/a=b"})
	if want := []Target{{"", "eu"}, {"us", "arn:aws:eks:us-east-1:1:cluster/a=b"}}; err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
	for _, bad := range [][]string{nil, {""}, {"eu="}, {"EU=eu"}, {"eu", "us=eu"}, {strings.Repeat("a", 62) + "=eu"}} {
		if _, err := ParseTargets(bad); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}
