package meter

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// results gathers Difference.Results.
type results map[resultKey]model.Calls

// resultKey is a service port's name in statistics, and a place.
type resultKey struct {
	stat string
	to   place
}

// add counts requests, unless a route limits them to some clusters: those cannot be shifted, and may be a canary's.
func (rs results) add(stat string, to place, c model.Calls) {
	stat, _, _ = strings.Cut(stat, "|+")
	if k := (resultKey{stat, to}); to != "" && strings.HasPrefix(stat, "p_") && strings.TrimSuffix(stat, capture.LocalSuffix) == portOf(stat) {
		rs[k] = rs[k].Plus(c)
	}
}

// unzoned is a number of errors of which Envoy has counted the serving cluster at most, but not the zone.
type unzoned struct {
	stat    string
	cluster model.ClusterName
	errors  model.Calls
}

// spread divides errors among their cluster's places by their requests. Server errors are responses that broke off. Envoy times only those that end well, so
// there the requests without a duration count most.
func (rs results) spread(u unzoned) {
	const untimedWeight = 100
	stat, _, _ := strings.Cut(u.stat, "|+")
	shares := map[place]uint64{}
	for k, c := range rs {
		if k.stat != stat || c.Requests == 0 || u.cluster != "" && k.to.cluster() != u.cluster {
			continue
		}
		untimed := c.Requests
		for _, n := range c.Durations.Counts() {
			untimed = less(untimed, n)
		}
		shares[k.to] = c.Requests + min(1, u.errors.ServerErrors)*untimedWeight*untimed
	}
	for to, n := range divide(u.errors.ServerErrors, shares) {
		rs.add(stat, to, model.Calls{ServerErrors: n})
	}
	for to, n := range divide(u.errors.ClientErrors, shares) {
		rs.add(stat, to, model.Calls{ClientErrors: n})
	}
}

func (rs results) sorted() (out []model.PortResults) {
	order := func(a, b resultKey) int { return cmp.Or(cmp.Compare(a.stat, b.stat), cmp.Compare(a.to, b.to)) }
	for _, k := range slices.SortedFunc(maps.Keys(rs), order) {
		c, parts := rs[k], strings.Split(portOf(k.stat), "_")
		port, err := strconv.ParseUint(parts[1], 10, 16)
		// A gRPC stream is counted when it begins, and its error when it ends.
		requests := max(c.Requests, c.ServerErrors+c.ClientErrors) + c.Cancelled
		if err == nil && len(parts) == 4 && requests > 0 {
			out = append(out, model.PortResults{
				Service: model.ServiceKey{Namespace: parts[3], Name: parts[2]}, Port: uint16(port), Ordinary: k.stat != portOf(k.stat), Cluster: k.to.cluster(), Zone: k.to.zone(),
				Requests: requests, Failed: c.ServerErrors + c.Cancelled, Rejected: c.ClientErrors, Durations: c.Durations,
				Errors: less(c.ServerErrors, c.Unavailable+c.Timeouts),
			})
		}
	}
	return out
}
