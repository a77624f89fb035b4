//go:build e2e

package applications

import "time"

// The timeline of all situations, from the first request.
const (
	// trouble is when faults and troublesome clients begin. Until then, proxies see only ordinary requests.
	trouble = 10 * time.Second
	// end is when clients stop sending. They still wait for the requests in flight.
	end = 55 * time.Second
)

// The sites, each of which is a region.
const (
	eu = "eu"
	us = "us"
)

var sites = []string{eu, us}

// A group is situations of one kind. They are ports of one service, and so share its sidecars, which saves CPU time.
type group struct {
	name string
	// separate gives each situation a service and sidecars of its own.
	separate   bool
	situations []situation
}

// A situation is an application with one workload in each site, its clients, and what happens to it.
type situation struct {
	name    string
	server  server
	clients []client
	events  []event
}

// A client sends one kind of request on a schedule that does not depend on the responses.
type client struct {
	// name is unique in the situation.
	name string
	// proxy is the client's sidecar; webEU by default.
	proxy clientProxy
	// expect judges what the client got; unharmed by default.
	expect expectation

	// rate is the mean number of bursts per second, at random times. Without it, a burst begins every period.
	rate   float64
	period time.Duration
	// from and until bound the beginnings of bursts; by default, the whole timeline does.
	from, until time.Duration
	// burst is the number of requests in a burst, 1 by default, and gap the time from one to the next.
	burst int
	gap   time.Duration

	// method is that of HTTP requests; by default GET or POST, at random.
	method string
	// takes is the duration of the server's work, 10 ms by default.
	takes span
	// timeout is when the client gives up, by default after 30 s.
	timeout time.Duration
	// status is what a healthy application responds, 200 by default.
	status int
	// cached requests do not need the database, and so succeed during its faults.
	cached bool
	// stream requests a response that begins at once and lasts as long as the work.
	stream bool
	// watch makes the timeout the ordinary end of a gRPC stream.
	watch bool
	// webSocket opens a WebSocket, keeps it for the duration of takes, and closes it.
	webSocket bool
	// bytes is the size of the request's body, and upload how long the client needs to send it.
	bytes  int
	upload span
}

// A clientProxy is a sidecar of clients. Each has a service account of its own.
type clientProxy struct {
	name, site string
}

var (
	webEU = clientProxy{name: "web", site: eu}
	webUS = clientProxy{name: "web", site: us}
	// job is for a situation's troublesome client.
	job           = clientProxy{name: "job", site: eu}
	firstMonitor  = clientProxy{name: "monitor-1", site: eu}
	secondMonitor = clientProxy{name: "monitor-2", site: eu}
)

// A span is the range of a duration that is drawn for each request.
type span struct {
	least, most time.Duration
}

func exactly(d time.Duration) span {
	return span{least: d, most: d}
}

func between(least, most time.Duration) span {
	return span{least: least, most: most}
}
