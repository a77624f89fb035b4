//go:build e2e

package applications

import (
	"net/http"
	"syscall"
	"time"
)

const (
	ms     = time.Millisecond
	second = time.Second
)

// rounds are played one after the other, because all situations at once would saturate two cores.
var rounds = [][]group{
	{
		{name: "healthy", situations: healthy},
	},
	{
		{name: "healthy-reported", situations: reported},
	},
	{
		{name: "outage", situations: outages},
		{name: "proxy", situations: stoppedProxies, separate: true},
	},
}

// These clients appear in several situations.
var (
	users      = client{name: "users", rate: 4}
	busyUsers  = client{name: "users", rate: 6}
	quietUsers = client{name: "users", rate: 0.5}
	pages      = client{name: "pages", rate: 0.5, burst: 8, takes: exactly(40 * ms)}
	// exports are slow GETs, which a proxy might take for lost, and send again.
	exports    = client{name: "exports", rate: 0.3, method: http.MethodGet, takes: exactly(2 * second)}
	neighbours = client{name: "us", proxy: webUS, rate: 1}
	poison     = client{
		name: "poison", proxy: job, expect: troubled, from: trouble, period: 500 * ms,
		method: http.MethodPost, status: http.StatusInternalServerError,
	}
)

// healthy are situations in which no region is better than the other, so no request has a reason to move.
var healthy = []situation{
	{name: "abandoned-searches", server: node, clients: []client{pages, exports, neighbours, {
		name: "searches", proxy: job, expect: troubled, from: trouble, rate: 5,
		method: http.MethodGet, takes: between(300*ms, 3*second), timeout: second,
	}}},
	{name: "abandoned-uploads", server: node, clients: []client{pages, neighbours, {
		name: "uploads", proxy: job, expect: troubled, from: trouble, rate: 3,
		method: http.MethodPost, bytes: 200_000, upload: between(second, 8*second), timeout: 3 * second,
	}}},
	{name: "crawler", server: gunicorn, clients: []client{users, exports, neighbours, {
		name: "crawler", proxy: job, expect: troubled, from: trouble, period: 10 * second, burst: 5, gap: 15 * ms,
		method: http.MethodGet, status: http.StatusInternalServerError,
	}}},
	{name: "poison-busy", server: node, clients: []client{busyUsers, exports, neighbours, poison}},
	{name: "poison-quiet", server: node, clients: []client{quietUsers, neighbours, poison}},
	{name: "full-workers", server: gunicorn, clients: []client{users, neighbours, {
		name: "reports", proxy: job, expect: unjudged, from: trouble, period: 15 * second, burst: gunicornWorkers,
		method: http.MethodGet, takes: exactly(5 * second),
	}}},
	{
		name: "jvm-pause", server: tomcat, clients: []client{users, exports, neighbours},
		events: pauses(3*second, trouble, trouble+15*second, trouble+30*second),
	},
	{name: "slow-after-quick", server: node, clients: []client{
		{name: "lists", period: 20 * second, burst: 40, gap: 30 * ms, method: http.MethodGet},
		{
			name: "renderings", from: 1500 * ms, period: 20 * second, burst: 12, gap: 333 * ms,
			method: http.MethodGet, takes: exactly(4 * second),
		},
	}},
	// There are five, because the loss of one would be within the tolerance.
	{name: "long-requests", server: node, clients: []client{quietUsers, neighbours, {
		name: "reports", proxy: job, from: trouble, until: trouble + 5*second, period: second,
		method: http.MethodGet, takes: exactly(40 * second), timeout: time.Minute,
	}}},
	{name: "limited-tenant", server: nginx, clients: []client{users, neighbours, {
		name: "tenant", proxy: job, expect: troubled, from: trouble, period: 10 * second, burst: 50, gap: 10 * ms,
	}}},
	{name: "websockets-together", server: nodeWithWS, clients: []client{
		{name: "users", expect: stays, rate: 2},
		{
			name: "sockets", expect: stays, from: 2 * second, period: 14 * second, burst: 10,
			webSocket: true, takes: exactly(12 * second),
		},
	}},
	{name: "websockets-singly", server: nodeWithWS, clients: []client{
		{name: "users", expect: stays, rate: 2},
		{name: "sockets", expect: stays, rate: 0.5, webSocket: true, takes: between(second, 9*second)},
	}},
	{name: "grpc-deadlines", server: grpcio, clients: []client{
		{name: "users", expect: stays, rate: 2},
		{
			name: "watches", proxy: job, expect: stays, from: 2 * second, period: 10 * second, burst: 10,
			stream: true, watch: true, takes: exactly(time.Minute), timeout: 8 * second,
		},
	}},
	{
		name: "shared-database", server: node, clients: []client{users, neighbours},
		events: database(hung, 15*second, eu, us),
	},
}

// outage is how long eu fails.
const outage = 30 * second

var (
	euDown      = database(down, outage, eu)
	streamLasts = between(8*second, 20*second)
)

// outages are situations in which eu fails, while us is healthy and has room for all requests.
var outages = []situation{
	{name: "quick", server: gunicorn, events: euDown, clients: []client{
		{name: "users", expect: escapes, rate: 6},
		neighbours,
	}},
	{name: "bursts", server: node, events: euDown, clients: []client{
		{name: "pages", expect: escapes, rate: 0.8, burst: 8, takes: exactly(40 * ms)},
		neighbours,
	}},
	{name: "slow", server: node, events: euDown, clients: []client{
		{name: "reports", expect: escapes, rate: 4, takes: between(second, 5*second)},
		{name: "us", proxy: webUS, rate: 2, takes: between(second, 5*second)},
	}},
	{name: "streams", server: node, events: euDown, clients: []client{
		{name: "chats", expect: escapes, rate: 2, until: trouble + outage, stream: true, takes: streamLasts},
		{name: "us", proxy: webUS, rate: 1, until: trouble + outage, stream: true, takes: streamLasts},
	}},
	{name: "exports", server: node, events: euDown, clients: []client{
		{name: "users", expect: escapes, rate: 7.6},
		{name: "exports", expect: escapes, rate: 0.4, method: http.MethodGet, takes: exactly(5 * second)},
		neighbours,
	}},
	{name: "grpc", server: grpcio, events: euDown, clients: []client{
		{name: "users", expect: escapes, rate: 5},
		neighbours,
	}},
	{name: "hang", server: gunicorn, events: database(hung, outage, eu), clients: []client{
		{name: "users", expect: escapes, rate: 6, timeout: 5 * second},
		neighbours,
	}},
	{name: "large-posts", server: node, events: euDown, clients: []client{
		{name: "small", expect: escapes, rate: 5},
		{name: "large", expect: escapes, rate: 1, method: http.MethodPost, bytes: 2 << 20},
		neighbours,
	}},
	{name: "monitors", server: node, events: euDown, clients: []client{
		{name: "users", expect: escapes, rate: 8},
		{name: "monitor-1", proxy: firstMonitor, expect: served, period: second, method: http.MethodGet, cached: true},
		{
			name: "monitor-2", proxy: secondMonitor, expect: served, from: 500 * ms, period: second,
			method: http.MethodGet, cached: true,
		},
		neighbours,
	}},
}

// returning are the clients of a workload whose proxy stops.
var returning = []client{
	{name: "users", expect: returns, rate: 5},
	{
		name: "exports", expect: runsOnce, from: proxyFaultEnds, rate: 0.5,
		method: http.MethodGet, takes: exactly(2 * second),
	},
	neighbours,
}

// stoppedProxies are situations in which "hanse proxy" cannot open the gate that it has closed.
var stoppedProxies = []situation{
	{name: "frozen", server: node, clients: returning, events: proxyStopsInOutage(syscall.SIGSTOP)},
	{name: "killed", server: node, clients: returning, events: proxyStopsInOutage(syscall.SIGKILL)},
}
