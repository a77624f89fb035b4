package meter

import (
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// A gRPC call that fails has the HTTP status 200, so it is missing among the codes that Envoy counts. By endpoint Envoy counts such calls as errors: those
// whose gRPC status means a fault of the server. It counts HTTP errors there, too, and attempts after which it tried elsewhere, so these are taken off.

// openHTTP is the name in statistics of the listener that accepts calls to all HTTP services.
const openHTTP = "open_http"

// edge is that of the HTTP listeners of an ingress.
const edge = "edge"

// retried is the counter of attempts that failed, after which Envoy tried elsewhere.
const retried = "upstream_rq_retry"

// http2Callers returns the service port whose listener has accepted an HTTP/2 connection, as gRPC needs it, if a counter says so.
func http2Callers(name string) (stat string, ok bool) {
	stat, ok = strings.CutSuffix(name, ".downstream_cx_http2_total")
	if !ok {
		return "", false
	}
	return strings.TrimPrefix(strings.TrimPrefix(stat, "http."), outbound), true
}

// mayCarryGRPC reports whether some call to a service port may have been a gRPC call.
func (c Counters) mayCarryGRPC(stat string) bool {
	return c.http2[stat] || c.http2[openHTTP] || c.http2[edge]
}

// failures are the errors of one reading that a service port's endpoints have answered with.
type failures struct {
	all map[place]uint64
	// coded are those with an HTTP error's status. others are further ones that are no gRPC errors, of any cluster: attempts after which Envoy tried
	// elsewhere, and HTTP errors whose cluster is not known.
	coded  map[place]uint64
	others uint64
	// expired are the streams that have lasted until their deadline, by the cluster that has served them.
	expired map[model.ClusterName]uint64
}

func (m *Meter) failuresOf(stat string) *failures {
	if m.failures[stat] == nil {
		m.failures[stat] = &failures{
			all: map[place]uint64{}, coded: map[place]uint64{}, expired: map[model.ClusterName]uint64{},
		}
	}
	return m.failures[stat]
}

// explain notes the HTTP errors that a cluster's endpoints have answered with; the name is empty if it is not known.
func (m *Meter) explain(stat string, to place, n uint64) {
	if f := m.failuresOf(stat); to == "" {
		f.others += n
	} else {
		f.coded[to] += n
	}
}

// countFailures reports the gRPC errors since the last reading. It is not known whose failures were retried: the total is exact, its parts are while only
// one cluster fails. A call that ends between the two requests of a reading can be taken for one that failed, or the other way round.
func (m *Meter) countFailures(d differences, c Counters, before Counters, now hosts) {
	known := map[string]bool{}
	for k := range m.hosts {
		known[k.name] = true
	}
	for k, h := range now {
		stat := k.stat()
		if c.sessions[portOf(stat)] || !c.mayCarryGRPC(portOf(stat)) || !known[k.name] && before.failed(k) {
			continue
		}
		var errors uint64
		if last := m.hosts[k]; last != nil {
			errors = last.errors
		}
		if n := grown(errors, h.errors); n > 0 {
			m.failuresOf(stat).all[h.place()] += n
		}
	}
	for stat, f := range m.failures {
		for to, n := range f.all {
			n = less(n, f.coded[to])
			expired := min(n, f.expired[to.cluster()])
			f.expired[to.cluster()] -= expired
			n -= expired
			other := min(n, f.others)
			f.others -= other
			if failed := (model.Calls{ServerErrors: n - other}); failed != (model.Calls{}) {
				of(m.services, stat).all = of(m.services, stat).all.Plus(failed)
				m.served(d, stat, to, failed)
			}
		}
	}
}

// failed reports whether an endpoint's Envoy cluster had counted errors that are no gRPC errors. They are among those of its endpoints, which are not read
// before somebody calls over HTTP/2: the first reading is then only what later ones are compared with.
func (c Counters) failed(k hostKey) bool {
	name := "cluster." + k.stat() + "."
	return c.numbers[name+"upstream_rq_5xx"]+c.numbers[name+retried] > 0
}
