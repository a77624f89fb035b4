//go:build e2e

package applications

import "net/http"

// secondJob is another replica of a situation's troublesome client.
var secondJob = clientProxy{name: "job-2", site: eu}

// sharingUsers have the same proxy as a troubled client.
var sharingUsers = client{name: "users", expect: fewMove, rate: 4}

// warmUp makes a proxy a regular client before its trouble begins.
func warmUp(proxy clientProxy) client {
	return client{name: "warm-up-" + proxy.name, proxy: proxy, period: second, until: trouble}
}

// reported are healthy situations after public reports, in which another product's failover or circuit breaker took
// one client's trouble for the server's.
var reported = []situation{
	// nginx/kubernetes-ingress#10191: the server drops HEAD requests, which a scanner sends through the users' proxy.
	{name: "dropped-heads", server: nginx, clients: []client{users, neighbours, {
		name: "scanner", expect: troubled, from: trouble, period: 10 * second, burst: 15, gap: 40 * ms,
		method: http.MethodHead,
	}}},
	// hashicorp/consul#11422: the application relays a third party's errors to one user of a shared proxy.
	{name: "relayed-errors", server: node, clients: []client{sharingUsers, neighbours, {
		name: "tenant", expect: troubled, from: trouble, rate: 1.5, status: http.StatusBadGateway,
	}}},
	// alibaba/tengine#1880: one of the domains on a port is broken in all regions.
	{name: "broken-domain", server: node, clients: []client{
		{name: "users", expect: fewMove, rate: 1},
		{name: "us", proxy: webUS, expect: fewMove, rate: 1},
		{name: "domain-eu", expect: troubled, from: trouble, rate: 3, status: http.StatusBadGateway},
		{name: "domain-us", proxy: webUS, expect: troubled, from: trouble, rate: 3, status: http.StatusBadGateway},
	}},
	// grpc/grpc-java#12834: calls end at their own short deadline, beside other calls of the same proxy.
	{name: "short-deadlines", server: grpcio, clients: []client{sharingUsers, neighbours, {
		name: "hints", expect: troubled, from: trouble, rate: 3, takes: between(10*ms, 600*ms), timeout: 400 * ms,
	}}},
	// tsouza/cerberus#738: two replicas of a dashboard abandon the queries of all panels at each navigation.
	{name: "dashboards", server: node, clients: []client{
		{name: "users", rate: 1},
		neighbours,
		warmUp(job),
		warmUp(secondJob),
		{
			name: "panels-1", proxy: job, expect: troubled, from: trouble, period: 4 * second, burst: 6, gap: 30 * ms,
			method: http.MethodGet, takes: exactly(3 * second), timeout: 1500 * ms,
		},
		{
			name: "panels-2", proxy: secondJob, expect: troubled, from: trouble + 500*ms, period: 4 * second,
			burst: 6, gap: 30 * ms, method: http.MethodGet, takes: exactly(3 * second), timeout: 1500 * ms,
		},
	}},
	// linkerd/linkerd#2183: gRPC errors are about the input, here as the UNKNOWN of an exception, in two batch workers.
	{name: "grpc-bad-input", server: grpcio, clients: []client{
		{name: "users", rate: 2},
		neighbours,
		warmUp(job),
		warmUp(secondJob),
		{
			name: "batch-1", proxy: job, expect: troubled, from: trouble, period: 8 * second, burst: 10, gap: 80 * ms,
			status: http.StatusInternalServerError,
		},
		{
			name: "batch-2", proxy: secondJob, expect: troubled, from: trouble, period: 8 * second,
			burst: 10, gap: 80 * ms, status: http.StatusInternalServerError,
		},
	}},
	// tinfoilsh/confidential-model-router#278: a model responds slowly, and some users of two proxies do not wait.
	{name: "impatient-prompts", server: node, clients: []client{
		{name: "prompts", rate: 1, method: http.MethodPost, takes: between(3*second, 8*second)},
		neighbours,
		warmUp(job),
		{
			name: "leavers", expect: troubled, from: trouble, rate: 0.3,
			method: http.MethodPost, takes: between(3*second, 8*second), timeout: 2 * second,
		},
		{
			name: "completions", proxy: job, expect: troubled, from: trouble, rate: 3,
			method: http.MethodPost, takes: between(3*second, 8*second), timeout: 2 * second,
		},
	}},
	// samosa-ai-com/opencode-go-multi-auth#6: the only client so far asks for a broken model, and then another arrives.
	{name: "newcomer", server: node, clients: []client{
		{
			name: "pages", expect: fewMove, from: trouble + 10*second, period: 5 * second, burst: 8,
			takes: exactly(40 * ms),
		},
		neighbours,
		warmUp(job),
		poison,
	}},
	// afreidah/s3-orchestrator#1472: after a short fault of all regions, a worker's one bad key uses up the trials.
	{name: "poisoned-trials", server: node, events: database(down, 3*second, eu, us), clients: []client{
		{name: "earlier-users", expect: troubled, rate: 3, until: trouble + 3*second},
		{name: "users", expect: fewMove, rate: 2, from: trouble + 5*second},
		{name: "us", proxy: webUS, rate: 1, from: trouble + 5*second},
		warmUp(job),
		{
			name: "worker", proxy: job, expect: troubled, from: trouble, period: 200 * ms,
			method: http.MethodGet, status: http.StatusInternalServerError,
		},
	}},
	// nodeshift/opossum#321: one route outlasts its client's timeout. Here its work keeps a worker busy afterwards.
	{name: "slow-route", server: gunicorn, clients: []client{
		{name: "us", proxy: webUS, rate: 4, timeout: 3 * second},
		warmUp(job),
		{
			name: "reports", proxy: job, expect: troubled, from: trouble, rate: 1.5,
			method: http.MethodGet, takes: exactly(20 * second), timeout: 2 * second,
		},
	}},
}
