// Package accesslog owns the lines that tell of single calls: what Envoy is to say of each, which of them are written, and what a line says.
//
// It is pure.
package accesslog

import (
	"maps"
	"strings"

	"github.com/hanse-mesh/hanse/gateway/reflex"
)

// Operator is one thing that Envoy says of a call, as text; "-" is nothing.
type Operator struct {
	Name string
	// Format is Envoy's own expression for it.
	Format string
}

// The names of the operators.
const (
	kind      = "type"
	requestID = "id"
	traceID   = "trace"
	address   = "address"
	caller    = "caller"
	server    = "server"
	sni       = "sni"
	called    = "called"
	cluster   = "cluster"
	host      = "host"
	hosts     = "hosts"
	attempts  = "attempts"
	attempt   = "attempt"
	method    = "method"
	path      = "path"
	status    = "status"
	grpc      = "grpc"
	duration  = "duration"
	received  = "received"
	sent      = "sent"
	flags     = "flags"
	details   = "details"
	broken    = "broken"
	ended     = "ended"
)

// Operators are the same for HTTP calls, their single attempts and TCP sessions, because Envoy keeps the lines of one list in order. There is none for
// query strings, bodies or headers of applications.
var Operators = []Operator{
	{kind, "%ACCESS_LOG_TYPE%"},
	{requestID, "%REQ(X-REQUEST-ID)%"},
	{traceID, "%TRACE_ID%"},
	{address, "%DOWNSTREAM_DIRECT_REMOTE_ADDRESS%"},
	{caller, "%DOWNSTREAM_PEER_URI_SAN%"},
	{server, "%UPSTREAM_PEER_URI_SAN%"},
	{sni, "%REQUESTED_SERVER_NAME%"},
	{called, "%CEL(xds.virtual_host_name)%"},
	{cluster, "%UPSTREAM_CLUSTER_RAW%"},
	{host, "%UPSTREAM_HOST%"},
	{hosts, "%UPSTREAM_HOSTS_ATTEMPTED%"},
	{attempts, "%UPSTREAM_REQUEST_ATTEMPT_COUNT%"},
	{attempt, "%REQ(X-ENVOY-ATTEMPT-COUNT)%"},
	{method, "%REQ(:METHOD)%"},
	{path, "%PATH(NQ)%"},
	{status, "%RESPONSE_CODE%"},
	{grpc, "%GRPC_STATUS_NUMBER%"},
	{duration, "%DURATION%"},
	{received, "%BYTES_RECEIVED%"},
	{sent, "%BYTES_SENT%"},
	{flags, "%RESPONSE_FLAGS%"},
	{details, "%RESPONSE_CODE_DETAILS%"},
	{broken, "%UPSTREAM_TRANSPORT_FAILURE_REASON%"},
	{ended, "%CONNECTION_TERMINATION_DETAILS%"},
}

// Separator stands between what the operators say. It cannot be a part of a request.
const Separator = "\x1f"

// SpanTag is the attribute in which a span of an Envoy has what the operators say of its call.
const SpanTag = "hanse.said"

// mostOfText is how much stays of a text that callers choose, in bytes. Thousands of lines may wait in memory, and Envoy takes headers of 60 kB.
const mostOfText = 1024

// Parse returns what Envoy has said of a call, in the order of Operators.
func Parse(text string) Said {
	out := make(Said, len(Operators))
	long := len(text) > 4*mostOfText
	for i, value := range strings.SplitN(text, Separator, len(Operators)) {
		name := Operators[i].Name
		if (name == path || name == requestID || name == method) && len(value) > mostOfText {
			value = strings.ToValidUTF8(value[:mostOfText], "") + "…"
		}
		if long {
			// A part of the text would keep all of it in memory.
			value = strings.Clone(value)
		}
		out[name] = value
	}
	return out
}

// Said holds what Envoy has said of a call, by the operators' names.
type Said map[string]string

// OfAttempt returns the same about a single attempt of the call, which has a status and flags of its own.
func (s Said) OfAttempt(code, why string) Said {
	out := maps.Clone(s)
	out[status], out[flags] = code, why
	delete(out, details)
	delete(out, attempts)
	delete(out, grpc)
	return out
}

// ClusterAt returns the cluster that a host of an Envoy cluster belongs to, or an empty text, and its real address: a slot's is a placeholder.
type ClusterAt func(cluster, host string) (member, address string)

// TriedIn returns the cluster and address of a host to which the call was sent, as far as the caller's Envoy knows it.
func (s Said) TriedIn(host string, at ClusterAt) (member, address string) {
	if s.text(sni) != "" || at == nil || host == "" {
		return "", host
	}
	return at(reflex.Original(s.text(cluster)), host)
}

func (s Said) text(name string) string {
	if v := s[name]; v != "-" {
		return v
	}
	return ""
}
