package route

import (
	"math"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// Place is what requests can be shifted from and to: a zone of the clients' cluster, or another cluster.
type Place struct {
	Cluster model.ClusterName `json:"cluster"`
	Zone    string            `json:"zone,omitempty"`
}

func (p Place) String() string {
	if p.Zone == "" {
		return string(p.Cluster)
	}
	return string(p.Cluster) + "/" + p.Zone
}

// Shift changes the shares that readiness and policy give to places. It is relative, so that it stays meaningful when those change. The zero value moves nothing.
type Shift []Move

// of returns a place's move; the zero value if it has none.
func (s Shift) of(p Place) Move {
	if at := slices.IndexFunc(s, func(m Move) bool { return m.Place == p }); at >= 0 {
		return s[at]
	}
	return Move{}
}

// sources returns the clusters that give requests; nil if the client's own cluster gets them all.
func (s Shift) sources(own model.ClusterName) []model.ClusterName {
	if !slices.ContainsFunc(s, func(m Move) bool { return m.Gets > 0 && m.Cluster != own }) {
		return nil
	}
	var out []model.ClusterName
	for _, m := range s {
		if m.Gives > 0 {
			out = append(out, m.Cluster)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// suspect reports whether the requests may be what has exhausted a place that gives them.
func (s Shift) suspect() bool {
	return slices.ContainsFunc(s, func(m Move) bool { return m.Gives > 0 && !m.Errors })
}

// near reports whether two shifts differ by rounding errors at most.
func (s Shift) near(o Shift) bool {
	return slices.EqualFunc(s, o, func(a, b Move) bool {
		distance := math.Abs(a.Gives-b.Gives) + math.Abs(a.Gets-b.Gets)
		return a.Place == b.Place && a.Errors == b.Errors && distance < negligible
	})
}

// Move is one place's part in a Shift. One of the two fractions is set.
type Move struct {
	Place
	// Gives is the fraction of the place's own share that goes elsewhere, and Gets its fraction of all that others give.
	Gives float64 `json:"gives,omitempty"`
	Gets  float64 `json:"gets,omitempty"`
	// Errors is set if the place that gives responds with errors, so it is not exhausted by its requests.
	Errors bool `json:"errors,omitempty"`
}

// Option is a place that may serve the clients of a Request.
type Option struct {
	Place
	// Base is its share of the requests without a shift.
	Base float64
	// Room is the largest share that it may get besides: less than 1 while it drains or fails back.
	Room float64
	// TakesSlow is set if it may get the requests that another cluster serves slowly.
	TakesSlow bool
}

// Options returns the places between which requests may be shifted, in the order of failover; nil if they must stay where the policy puts them.
func Options(r Request) []Option {
	if !r.adapts() {
		return nil
	}
	sources, _ := place(&r, collect(&r, nil))
	serving, _ := split(sources)
	return r.options(sources, len(serving))
}

// adapts reports whether results and distances may decide where requests go. Weights, manual failback and a single writer say that the operator does.
func (r *Request) adapts() bool {
	weighted := slices.ContainsFunc(r.Order.Steps, func(s policy.FailoverStep) bool { return len(s.Weights) > 0 })
	return r.Adaptive && (r.Order.Shift == nil || *r.Order.Shift) && !r.Order.Fenced() && !weighted && (r.Order.Failback == nil || !r.Order.Failback.Manual)
}

// placeOf returns the place of a cluster's capacity in a locality.
func (r *Request) placeOf(c model.ClusterName, l model.Locality) Place {
	if c != r.Cluster {
		return Place{Cluster: c}
	}
	return Place{Cluster: c, Zone: l.Zone}
}

// places returns the place of each source. Local workloads that are reached through the gateways count as those do: in the first of their zones.
func (r *Request) places(sources []source) []Place {
	out, first := make([]Place, len(sources)), -1
	for i := range sources {
		s := &sources[i]
		out[i] = r.placeOf(s.cluster, s.locality)
		if !r.Guarded || !s.serves() || !slices.ContainsFunc(s.local, func(e LocalEndpoint) bool { return e.Plain }) {
			continue
		}
		if first < 0 {
			first = i
		}
		out[i] = out[first]
	}
	return out
}

// options returns the places of the sources that serve, of which so many share the requests.
func (r *Request) options(sources []source, serving int) (out []Option) {
	sum, index := 0.0, map[Place]int{}
	for i, p := range r.places(sources) {
		s := &sources[i]
		if !s.serves() {
			continue
		}
		if _, known := index[p]; !known {
			index[p], out = len(out), append(out, Option{Place: p, Room: (s.steady + s.climbing*s.ramp) / (s.steady + s.climbing)})
		}
		o := &out[index[p]]
		o.TakesSlow = r.Order.ShiftSlow
		if i < serving {
			o.Base, sum = o.Base+s.part, sum+s.part
		}
	}
	for i := range out {
		out[i].Base /= sum
	}
	return out
}

// Shares returns each option's share of the requests. What was meant for a place that is gone, or has no room, stays where it was.
func (s Shift) Shares(options []Option) []float64 {
	shares, moves, offered, taken := make([]float64, len(options)), make([]Move, len(options)), 0.0, 0.0
	for i, o := range options {
		moves[i] = s.of(o.Place)
		offered += o.Base * moves[i].Gives
	}
	for i, o := range options {
		loan := min(offered*moves[i].Gets, o.Room, offered-taken)
		shares[i], taken = o.Base+loan, taken+loan
	}
	for i, o := range options {
		if taken > 0 {
			shares[i] -= o.Base * moves[i].Gives * taken / offered
		}
	}
	return shares
}

// shiftTo is the inverse of Shift.Shares.
func shiftTo(options []Option, shares []float64) (out Shift) {
	moved := 0.0
	for i, o := range options {
		moved += max(0, shares[i]-o.Base)
	}
	for i, o := range options {
		if loan := shares[i] - o.Base; loan > negligible {
			out = append(out, Move{Place: o.Place, Gets: loan / moved})
		} else if loan < -negligible {
			out = append(out, Move{Place: o.Place, Gives: -loan / o.Base})
		}
	}
	return out
}

// shifted applies Request.Shift to the result of split, and returns it in the same form. It leaves its argument as it is.
func (r *Request) shifted(sources []source, first int) (serving, waiting []source) {
	options, places := r.options(sources, first), r.places(sources)
	shares, parts := map[Place]float64{}, map[Place]float64{}
	for i, share := range r.Shift.Shares(options) {
		shares[options[i].Place] = share
	}
	for i := range first {
		parts[places[i]] += sources[i].part
	}
	for i, s := range sources {
		switch p := places[i]; {
		case i < first && parts[p] > 0:
			s.part *= shares[p] / parts[p]
			s.gives = r.Shift.of(p).Gives > 0
			serving = append(serving, s)
		case s.serves() && shares[p] > 0 && parts[p] == 0:
			s.part, parts[p] = shares[p], shares[p]
			serving = append(serving, s)
		default:
			waiting = append(waiting, s)
		}
	}
	return serving, waiting
}

// Separated divides the first priority of a shifted assignment in two, the groups that give requests and the others,
// so that the retry of a refused request reaches the other side. The side with more requests comes first, and
// percent is its share; 0 if there is only one side.
func (a Assignment) Separated() (out Assignment, percent uint32) {
	if len(a.Priorities) == 0 || len(a.Priorities) == maxPriorities {
		return a, 0
	}
	var first, second Priority
	var firstWeight, secondWeight uint32
	for _, g := range a.Priorities[0].Groups {
		if g.Gives {
			first.Groups = append(first.Groups, g)
			firstWeight += g.Weight
		} else {
			second.Groups = append(second.Groups, g)
			secondWeight += g.Weight
		}
	}
	if firstWeight == 0 || secondWeight == 0 {
		return a, 0
	}
	if firstWeight < secondWeight {
		first, second = second, first
	}
	a.Priorities = slices.Concat([]Priority{first, second}, a.Priorities[1:])
	share := float64(max(firstWeight, secondWeight)) / float64(firstWeight+secondWeight)
	return a, min(whole-1, uint32(math.Round(whole*share)))
}
