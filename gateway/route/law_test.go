package route

import (
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

var (
	genLocality = rapid.Custom(func(t *rapid.T) model.Locality {
		return model.Locality{Region: rapid.SampledFrom([]string{"eu", "us", "ap"}).Draw(t, "region"), Zone: rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "zone")}
	})
	clusters = []model.ClusterName{"b", "c", "d"}
)

// genRequest draws a request; with collisions, addresses come from a small pool and repeat.
func genRequest(t *rapid.T, collisions bool) Request {
	serial := 0
	address := func() string {
		if collisions {
			return fmt.Sprintf("10.0.0.%d", rapid.IntRange(1, 8).Draw(t, "address"))
		}
		serial++
		return fmt.Sprintf("10.0.1.%d", serial)
	}
	r := Request{Service: model.ServiceKey{Namespace: "shop", Name: "pay"}, Cluster: "a", From: genLocality.Draw(t, "from"),
		Gateways: map[model.ClusterName][]GatewayPoint{}, Ramps: map[RampKey]uint32{}}
	for range rapid.IntRange(0, 40).Draw(t, "local") {
		r.Local = append(r.Local, LocalEndpoint{Address: address(), Port: 15008, Locality: genLocality.Draw(t, "locality"),
			Weight: rapid.Uint32Range(0, 3).Draw(t, "weight"), Available: rapid.Bool().Draw(t, "available"), Plain: rapid.Bool().Draw(t, "plain")})
	}
	for _, c := range clusters {
		for _, terminated := range rapid.SampledFrom([][]bool{{false}, {true}, {false, true}}).Draw(t, "ways") {
			for _, l := range rapid.SliceOfNDistinct(genLocality, 0, 3, func(l model.Locality) model.Locality { return l }).Draw(t, "localities") {
				total := rapid.Uint32Range(0, 20).Draw(t, "total")
				r.Remote = append(r.Remote, RemoteCapacity{Cluster: c, Capacity: model.Capacity{Locality: l, Ready: rapid.Uint32Range(0, total).Draw(t, "ready"), Total: total},
					Stale: rapid.IntRange(0, 3).Draw(t, "stale") == 0, Terminated: terminated})
				if rapid.IntRange(0, 3).Draw(t, "climbs") == 0 {
					r.Ramps[RampKey{r.Service, c, l, terminated}] = rapid.SampledFrom([]uint32{0, 10, 25, 50, 100}).Draw(t, "percent")
				}
			}
		}
		for range rapid.IntRange(0, 3).Draw(t, "gateways") {
			r.Gateways[c] = append(r.Gateways[c], GatewayPoint{Address: address(), Port: 15443,
				Draining: rapid.IntRange(0, 4).Draw(t, "draining") == 0, Reach: Reachability(rapid.IntRange(0, 2).Draw(t, "reach")),
				Degraded: rapid.IntRange(0, 3).Draw(t, "degraded") == 0})
		}
	}
	members := map[model.ClusterName]model.Cluster{}
	for _, c := range append([]model.ClusterName{"a"}, clusters...) {
		members[c] = model.Cluster{Region: genLocality.Draw(t, "home").Region}
	}
	r.Follow([]policy.FailoverPolicy{{Spec: policy.FailoverPolicySpec{Failover: []policy.RegionOrder{genOrder(t)}}}}, members)
	return r
}

// genOrder draws the order for all callers: as released, or with steps and a threshold.
func genOrder(t *rapid.T) policy.RegionOrder {
	regions := func(most int) []string {
		return rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"eu", "us", "ap"}), 0, most, func(s string) string { return s }).Draw(t, "order")
	}
	o := policy.RegionOrder{From: policy.Any, To: regions(2), Only: rapid.Bool().Draw(t, "only")}
	if rapid.Bool().Draw(t, "released") {
		return o
	}
	o.SpillBelow = rapid.SampledFrom([]int{0, 0, 1, 20, 50, 100}).Draw(t, "spill below")
	if rapid.Bool().Draw(t, "by region") {
		return o
	}
	o.To = nil
	left := rapid.Permutation([]string{"a", "b", "c", "d"}).Draw(t, "clusters")
	for range rapid.IntRange(1, 3).Draw(t, "steps") {
		n := rapid.IntRange(0, min(3, len(left))).Draw(t, "names")
		s := policy.FailoverStep{Clusters: left[:n]}
		if left = left[n:]; n == 0 {
			s.Regions = regions(2)
		} else if rapid.Bool().Draw(t, "weighted") {
			s.Weights = map[string]int{}
			for _, c := range s.Clusters {
				s.Weights[c] = rapid.SampledFrom([]int{1, 20, 80, 1000}).Draw(t, "weight")
			}
		}
		o.Steps = append(o.Steps, s)
	}
	return o
}

// mayCall reports whether an order admits a cluster's capacity in a locality at all.
func mayCall(r Request, c model.ClusterName, l model.Locality) bool {
	listed := slices.Contains(r.Order.To, l.Region)
	for _, s := range r.Order.Steps {
		listed = listed || slices.Contains(s.Clusters, string(c)) || slices.Contains(s.Regions, l.Region)
	}
	return !r.Order.Only || listed || l.Region == r.From.Region && !r.HomePlaced
}

func endpoints(a Assignment) []Endpoint {
	var out []Endpoint
	for _, p := range a.Priorities {
		for _, g := range p.Groups {
			out = append(out, g.Endpoints...)
		}
	}
	return out
}

func anyHealthy(p Priority) bool {
	return slices.ContainsFunc(p.Groups, func(g Group) bool {
		return slices.ContainsFunc(g.Endpoints, func(e Endpoint) bool { return e.Healthy })
	})
}

func anyBad(p Priority) bool {
	return slices.ContainsFunc(p.Groups, func(g Group) bool {
		return slices.ContainsFunc(g.Endpoints, func(e Endpoint) bool { return !e.Healthy })
	})
}

func checkShape(t *rapid.T, a Assignment) {
	seen, owners := map[string]bool{}, map[string]string{}
	if len(a.Priorities) > 128 {
		t.Fatalf("%d priorities", len(a.Priorities))
	}
	for i, p := range a.Priorities {
		groups := map[string]bool{}
		if len(p.Groups) == 0 {
			t.Fatalf("priority %d is a gap", i)
		}
		for _, g := range p.Groups {
			key := fmt.Sprint(g.Cluster, g.Locality)
			if groups[key] || g.Weight < 1 || g.Weight > 10_000 || len(g.Endpoints) == 0 {
				t.Fatalf("priority %d: bad group %+v", i, g)
			}
			groups[key] = true
			for _, e := range g.Endpoints {
				at := fmt.Sprint(e.Address, e.Port)
				owner, taken := owners[at]
				shared := e.Gateway && owner == fmt.Sprint(i, key)
				if taken && !shared || seen[at+string(e.Via)] || e.Weight < 1 {
					t.Fatalf("bad endpoint %+v", e)
				}
				seen[at+string(e.Via)] = true
				owners[at] = fmt.Sprint(i, key)
			}
		}
		if anyBad(p) && (i != len(a.Priorities)-1 || anyHealthy(p)) {
			t.Fatalf("priority %d mixes bad endpoints in or comes before others: %+v", i, a)
		}
	}
}

func TestAssignmentsAreWellFormed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { checkShape(t, Assign(genRequest(t, rapid.Bool().Draw(t, "collisions")))) })
}

// The gateways of a cluster that serves divide its requests between the two kinds of workloads by their numbers.
func TestEachKindOfWorkloadGetsItsShare(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := genRequest(t, false)
		for _, p := range Assign(r).Priorities {
			for _, g := range p.Groups {
				var plain, all float64
				for _, c := range r.Remote {
					percent, limited := r.Ramps[RampKey{r.Service, c.Cluster, c.Locality, c.Terminated}]
					if c.Cluster != g.Cluster || !mayCall(r, c.Cluster, c.Locality) || limited && percent == HeldDown {
						continue
					}
					all += float64(c.Ready)
					if c.Terminated {
						plain += float64(c.Ready)
					}
				}
				if got := terminatedShare(g); all > 0 && math.Abs(got-plain/all) > 0.001 {
					t.Fatalf("%v of %v workloads have no sidecar, and get %v of %+v", plain, all, got, g)
				}
			}
		}
	})
}

func terminatedShare(g Group) float64 {
	weights := map[Via]float64{}
	for _, e := range g.Endpoints {
		weights[e.Via] += float64(e.Weight)
	}
	return weights[ViaTerminated] / (weights[ViaTerminated] + weights[ViaEnvoy])
}

func TestEndpointsLeadToAKindOfWorkloadThatExists(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := genRequest(t, false)
		exists := map[string]bool{}
		for _, e := range r.Local {
			exists[fmt.Sprint(e.Address, e.Plain, false)] = true
		}
		for _, c := range r.Remote {
			for _, g := range r.Gateways[c.Cluster] {
				exists[fmt.Sprint(g.Address, false, c.Terminated)] = true
			}
		}
		for _, e := range endpoints(Assign(r)) {
			if !exists[fmt.Sprint(e.Address, e.Via == ViaPlain, e.Via == ViaTerminated)] {
				t.Fatalf("no workload is reached by %+v", e)
			}
		}
	})
}

// At every step of a rollout of sidecars, the cluster keeps its requests, and all of its workloads serve them.
func TestARolloutOfSidecarsOverloadsNobody(t *testing.T) {
	at := model.Locality{Region: "us", Zone: "a"}
	for rolled := range uint32(11) {
		a := Assign(Request{Cluster: "a", From: model.Locality{Region: "eu", Zone: "a"},
			Remote: []RemoteCapacity{
				{Cluster: "b", Capacity: model.Capacity{Locality: at, Ready: rolled, Total: rolled}},
				{Cluster: "b", Capacity: model.Capacity{Locality: at, Ready: 10 - rolled, Total: 10 - rolled}, Terminated: true},
				{Cluster: "c", Capacity: model.Capacity{Locality: model.Locality{Region: "ap"}, Ready: 5, Total: 5}, Terminated: true},
			},
			Gateways: map[model.ClusterName][]GatewayPoint{"b": {{Address: "192.0.2.1", Port: 1}}, "c": {{Address: "192.0.2.2", Port: 1}}},
			Order:    policy.RegionOrder{To: []string{"us", "ap"}},
		})
		share, plain := shareOf(a, "b", anywhere), terminatedShare(a.Priorities[0].Groups[0])
		if share != 1 || plain != float64(10-rolled)/10 {
			t.Errorf("with %d of 10 sidecars, b gets %v of the requests, and its other pods %v", rolled, share, plain)
		}
	}
}

// A Service's ordinary name stays in its cluster, in all zones alike, for as long as one pod is ready there, whatever a policy says of that cluster.
func TestTheOwnClusterComesFirstForOrdinaryNames(t *testing.T) {
	here, beside := model.Locality{Region: "eu", Zone: "a"}, model.Locality{Region: "eu", Zone: "b"}
	r := Request{Cluster: "a", From: here, Home: HomeFirst, HomePlaced: true,
		Local: []LocalEndpoint{
			{Address: "10.0.0.1", Locality: here, Available: true}, {Address: "10.0.0.2", Locality: beside, Available: true},
			{Address: "10.0.0.3", Locality: here}, {Address: "10.0.0.4", Locality: here}, {Address: "10.0.0.5", Locality: beside},
		},
		Remote:   []RemoteCapacity{{Cluster: "b", Capacity: model.Capacity{Locality: here, Ready: 9, Total: 9}}},
		Gateways: map[model.ClusterName][]GatewayPoint{"b": {{Address: "192.0.2.1", Port: 1}}},
		Order:    policy.RegionOrder{Steps: []policy.FailoverStep{{Weights: map[string]int{"a": 1, "b": 9}}}},
	}
	if groups := Assign(r).Priorities[0].Groups; len(groups) != 2 || groups[0].Cluster != "a" || groups[1].Cluster != "a" || groups[0].Weight != groups[1].Weight {
		t.Errorf("with two ready pods: %+v", groups)
	}
	for i := range r.Local {
		r.Local[i].Unready = i > 1
	}
	r.Order.SpillBelow = 80
	if share := shareOf(Assign(r), "b", anywhere); share == 0 {
		t.Error("with two of five pods ready, nothing spills over")
	}
	r.Local[0].Available, r.Local[1].Available = false, false
	if share := shareOf(Assign(r), "b", anywhere); share != 1 {
		t.Errorf("without a ready pod, b gets %v of the requests", share)
	}
	r.Remote, r.Local[1].Unready = nil, true
	if a := Assign(r); len(a.Priorities) != 1 || len(a.Priorities[0].Groups) != 1 || len(a.Priorities[0].Groups[0].Endpoints) != 1 {
		t.Errorf("the last resort must be the pod that drains, and none that is unready: %+v", a)
	}
}

// admitted lists the addresses that an assignment must hold and whether any of them takes calls. Gateways that drain belong to it only
// when none does.
func admitted(r Request) (addresses map[string]bool, usable bool) {
	addresses = map[string]bool{}
	var draining []string
	for _, e := range r.Local {
		if mayCall(r, r.Cluster, e.Locality) {
			addresses[fmt.Sprint(e.Address, e.Port)] = true
			usable = usable || e.Available
		}
	}
	ready := map[model.ClusterName]uint32{}
	for _, c := range r.Remote {
		ready[c.Cluster] += c.Ready
	}
	for _, c := range r.Remote {
		if !mayCall(r, c.Cluster, c.Locality) || ready[c.Cluster] > 0 && c.Ready == 0 {
			continue
		}
		for _, g := range r.Gateways[c.Cluster] {
			at := fmt.Sprint(g.Address, g.Port)
			if g.Draining {
				draining = append(draining, at)
				continue
			}
			addresses[at] = true
			usable = usable || c.Ready > 0 && g.usable()
		}
	}
	for _, at := range draining {
		addresses[at] = addresses[at] || !usable
	}
	maps.DeleteFunc(addresses, func(_ string, in bool) bool { return !in })
	return addresses, usable
}

func TestNoEndpointIsLostAndTheUsableComeFirst(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := genRequest(t, rapid.Bool().Draw(t, "collisions"))
		want, usable := admitted(r)
		a := Assign(r)
		got := slices.CompactFunc(endpoints(a), func(x, y Endpoint) bool {
			return x.Address == y.Address && x.Port == y.Port && x.Via != y.Via
		})
		if len(got) != len(want) {
			t.Fatalf("%d endpoints, want %d", len(got), len(want))
		}
		for _, e := range got {
			if !want[fmt.Sprint(e.Address, e.Port)] {
				t.Fatalf("nobody registered %+v", e)
			}
		}
		if usable && !anyHealthy(a.Priorities[0]) {
			t.Fatalf("priority 0 has nothing healthy: %+v", a)
		}
		if !usable && len(want) > 0 && len(a.Priorities) != 1 {
			t.Fatalf("all are bad and stand in %d priorities", len(a.Priorities))
		}
	})
}

func TestOrderOfInputsDoesNotMatter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := genRequest(t, rapid.Bool().Draw(t, "collisions"))
		want := Assign(r)
		shuffled := r
		shuffled.Local = rapid.Permutation(r.Local).Draw(t, "local order")
		shuffled.Remote = rapid.Permutation(r.Remote).Draw(t, "remote order")
		shuffled.Gateways = map[model.ClusterName][]GatewayPoint{}
		for _, c := range clusters {
			if len(r.Gateways[c]) > 0 {
				shuffled.Gateways[c] = rapid.Permutation(r.Gateways[c]).Draw(t, "gateway order")
			}
		}
		if got := Assign(shuffled); !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v\nwant %+v", got, want)
		}
	})
}

// shareOf returns the part of all calls that a source gets while nobody dies.
func shareOf(a Assignment, c model.ClusterName, match func(model.Locality) bool) float64 {
	if len(a.Priorities) == 0 || !anyHealthy(a.Priorities[0]) {
		return 0
	}
	sum, mine := 0.0, 0.0
	for _, g := range a.Priorities[0].Groups {
		sum += float64(g.Weight)
		if g.Cluster == c && match(g.Locality) {
			mine += float64(g.Weight)
		}
	}
	return mine / sum
}

func anywhere(model.Locality) bool { return true }

// rounding is the largest error of a share by integer weights with a floor of 1.
const rounding = 0.01

func unscaledPart(r Request, cluster model.ClusterName) float64 {
	serving, _ := parts(r)
	return sum(slices.DeleteFunc(serving, func(s source) bool { return s.cluster != cluster }))
}

func TestMoreReadyNeverGetsLess(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := genRequest(t, false)
		before := Assign(r)
		if len(r.Local) > 0 && rapid.Bool().Draw(t, "own") {
			i := rapid.IntRange(0, len(r.Local)-1).Draw(t, "which")
			here := func(l model.Locality) bool { return l == r.Local[i].Locality }
			r.Local[i].Available = true
			if b, a := shareOf(before, "a", here), shareOf(Assign(r), "a", here); a < b-rounding {
				t.Fatalf("one more is ready and the share fell from %v to %v", b, a)
			}
			return
		}
		if len(r.Remote) == 0 {
			return
		}
		// Capacity that was 0 may move its cluster into a nearer and larger tier: that is another question.
		c := &r.Remote[rapid.IntRange(0, len(r.Remote)-1).Draw(t, "which")]
		if c.Ready == 0 || c.Ready == c.Total {
			return
		}
		measure := func() float64 { return shareOf(Assign(r), c.Cluster, anywhere) }
		// A weighted step takes as much as its roomiest cluster could, so capacity that fails back can add more to the
		// others' parts than to its own. If the parts are then scaled up for want of capacity, its share can fall.
		if serving, _ := parts(r); r.weight(c.Cluster) > 0 && len(r.Ramps) > 0 && sum(serving) < 1-negligible {
			measure = func() float64 { return unscaledPart(r, c.Cluster) }
		}
		b := measure()
		c.Ready = rapid.Uint32Range(c.Ready, c.Total).Draw(t, "more")
		if a := measure(); a < b-rounding {
			t.Fatalf("more is ready in %s and its share fell from %v to %v", c.Cluster, b, a)
		}
	})
}

func TestRampNeverRaisesAShare(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := genRequest(t, false)
		if len(r.Remote) == 0 {
			return
		}
		c := r.Remote[rapid.IntRange(0, len(r.Remote)-1).Draw(t, "which")]
		r.Ramps = nil
		before := shareOf(Assign(r), c.Cluster, anywhere)
		r.Ramps = map[RampKey]uint32{{r.Service, c.Cluster, c.Locality, c.Terminated}: rapid.Uint32Range(1, 99).Draw(t, "percent")}
		if after := shareOf(Assign(r), c.Cluster, anywhere); after > before+rounding {
			t.Fatalf("a ramp raised the share of %s from %v to %v", c.Cluster, before, after)
		}
	})
}

func TestAFullyReadyZoneKeepsItsCalls(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := genRequest(t, false)
		if r.HomePlaced {
			// Steps may place the zone behind another cluster.
			return
		}
		r.Local = append(r.Local, LocalEndpoint{Address: "10.0.2.1", Port: 1, Locality: r.From, Available: true})
		for i := range r.Local {
			r.Local[i].Available = r.Local[i].Available || r.Local[i].Locality == r.From
		}
		// Other clusters stand elsewhere, so that the zone is this cluster's alone.
		r.Remote = slices.DeleteFunc(r.Remote, func(c RemoteCapacity) bool { return c.Locality == r.From })
		groups := Assign(r).Priorities[0].Groups
		if len(groups) != 1 || groups[0].Locality != r.From || groups[0].Cluster != "a" {
			t.Fatalf("calls leave the zone %v: %+v", r.From, groups)
		}
	})
}

func TestAssignChangesNoInput(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := genRequest(t, true)
		local, remote := slices.Clone(r.Local), slices.Clone(r.Remote)
		points := map[model.ClusterName][]GatewayPoint{}
		for c, p := range r.Gateways {
			points[c] = slices.Clone(p)
		}
		Assign(r)
		if !slices.Equal(local, r.Local) || !slices.Equal(remote, r.Remote) || !reflect.DeepEqual(points, r.Gateways) {
			t.Fatal("an input was changed")
		}
	})
}

func TestTheMostSpecificPolicyCounts(t *testing.T) {
	names := []string{"", "*", "shop", "hr"}
	rapid.Check(t, func(t *rapid.T) {
		var ps []policy.FailoverPolicy
		for i := range rapid.IntRange(0, 4).Draw(t, "policies") {
			ps = append(ps, policy.FailoverPolicy{Name: fmt.Sprint("p", i), Spec: policy.FailoverPolicySpec{
				Namespace: rapid.SampledFrom(names).Draw(t, "namespace"),
				Services:  rapid.SampledFrom([][]string{nil, {"pay"}, {"cart"}, {"*"}}).Draw(t, "services"),
				Failover:  []policy.RegionOrder{{From: rapid.SampledFrom([]string{"*", "eu", "us"}).Draw(t, "from"), To: []string{fmt.Sprint("r", i)}}}}})
		}
		key := model.ServiceKey{Namespace: "shop", Name: "pay"}
		want := OrderFor(ps, key, model.Locality{Region: "eu"})
		got := OrderFor(rapid.Permutation(ps).Draw(t, "order"), key, model.Locality{Region: "eu"})
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
		for i, p := range ps {
			if specificity(p.Spec, key) == 3 && p.Spec.Failover[0].From != "us" {
				if !reflect.DeepEqual(want.To, []string{fmt.Sprint("r", i)}) {
					t.Fatalf("%+v names service and namespace, but %v counts", p, want)
				}
				break
			}
		}
	})
}
