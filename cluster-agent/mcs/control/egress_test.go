package control

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/cluster-agent/mcs"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
)

// pods returns an IPv4 address for each digit and an IPv6 address for each letter. The prefix "-" marks an unready
// pod, and "!" a terminating one.
func pods(names ...string) (out []mcs.Egress) {
	for _, n := range names {
		name := strings.TrimLeft(n, "-!")
		address := "10.0.0." + name
		if name >= "a" {
			address = "fd00::" + name
		}
		out = append(out, mcs.Egress{Address: address, Ready: n == name, Terminating: n[0] == '!', Zone: "a"})
	}
	return out
}

func TestWhichEgressPodsAreCalled(t *testing.T) {
	var c callees
	now := sitetest.Start
	for i, step := range []struct {
		after   time.Duration
		all     []string
		want    string
		waiting bool
	}{
		{0, []string{"-1"}, "", false},
		{0, []string{"1"}, "1", false}, // the first is called at once
		{time.Minute, []string{"1", "-2"}, "1", false},
		{time.Second, []string{"1", "2"}, "1", true},
		{time.Second, []string{"1", "2", "3"}, "1", true},
		{egressSettle, []string{"1", "2", "3"}, "123", false}, // nobody waits for longer because others come
		{time.Second, []string{"1", "2", "3", "4"}, "123", true},
		{time.Second, []string{"-1", "2", "3", "4"}, "234", false}, // one that ends goes at once, and its successor comes with that
		{time.Second, []string{"2", "3", "4", "5"}, "234", true},
		{time.Second, []string{"2", "3", "4"}, "234", false}, // one that has gone again was never called
		{time.Minute, []string{"2", "3", "4", "6"}, "234", true},
		{time.Second, nil, "", false},
		// Neither family waits for its first pod.
		{time.Minute, []string{"-1", "-2", "a"}, "a", false},
		{0, []string{"1", "2", "a"}, "12a", false},
		// A kubelet restarts, and later once more.
		{time.Minute, []string{"-1", "-2", "-a"}, "12a", true},
		{time.Second, []string{"1", "2", "a"}, "12a", false},
		{time.Minute, []string{"-1", "-2", "-3", "a"}, "12a", true},
		// The pods do not recover.
		{time.Second, []string{"!1", "-2", "-3", "a"}, "2a", true},
		{egressGrace, []string{"-2", "-3", "a"}, "a", false},
	} {
		now = now.Add(step.after)
		called, waiting := c.next(pods(step.all...), now)
		got := ""
		for _, e := range called {
			if e.Ready {
				got += e.Address[len(e.Address)-1:]
			}
		}
		if got != step.want || waiting != step.waiting {
			t.Errorf("step %d: %q are called, want %q; waiting %v", i, got, step.want, waiting)
		}
	}
}

// TestARolloutOfTheEgressIsWrittenOncePerPod counts the EndpointSlices that change with a thousand imported services while both egress pods are replaced.
func TestARolloutOfTheEgressIsWrittenOncePerPod(t *testing.T) {
	const services = 1000
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	k := newKubeSite(t, t.TempDir(), own)
	k.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	k.Connected("n1", true)
	names := make([]string, services)
	for i := range names {
		names[i] = fmt.Sprintf("s%d", i)
	}
	k.Import(us.Offers(t, 1, names...))
	k.facts.Exports = nil
	written, before := 0, map[string]string{}
	write := func() {
		if _, err := k.importer.pass(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, s := range k.paper.plans[len(k.paper.plans)-1].Slices {
			text, _ := json.Marshal(s.Endpoints)
			if before[s.Name] != string(text) {
				before[s.Name] = string(text)
				written++
			}
		}
	}
	k.facts.Egress = pods("1", "2")
	write()
	if written = 0; len(before) != services {
		t.Fatalf("%d services are imported", len(before))
	}
	for _, step := range [][]string{
		{"1", "2", "-3"}, {"1", "2", "3"}, {"-1", "2", "3"}, {"2", "3"},
		{"2", "3", "-4"}, {"2", "3", "4"}, {"-2", "3", "4"}, {"3", "4"},
	} {
		k.facts.Egress = pods(step...)
		write()
		if ending := slices.IndexFunc(k.facts.Egress, func(e mcs.Egress) bool { return !e.Ready }); ending >= 0 {
			for name, endpoints := range before {
				if strings.Contains(endpoints, k.facts.Egress[ending].Address) {
					t.Fatalf("%s still leads to a pod that ends: %s", name, endpoints)
				}
			}
		}
		k.clock.Advance(time.Second)
	}
	if written != 2*services {
		t.Errorf("%d EndpointSlices were written, want %d", written, 2*services)
	}
	t.Logf("%d services: %d writes", services, written)
}
