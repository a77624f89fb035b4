package xds

import (
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	upstreamhttpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/upstreams/http/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
)

const (
	// headersKB and headerCount limit the headers of one request or response, all together, as Go's HTTP server does. Envoy's own defaults of 60 KiB and
	// 100 are less than what servers take: cookies and tokens grow.
	headersKB = 1024
	// headerKB is the largest size of a single header that Envoy accepts over HTTP/2.
	headerKB    = 256
	headerCount = 1000
	// unnamedHost is the Host of requests that have none, which only HTTP/1.0 allows.
	unnamedHost = "localhost"
)

// upgrades are the protocols that an HTTP/1.1 connection may change to: the one of browsers, and those of Kubernetes' and Docker's clients.
var upgrades = []string{"websocket", "SPDY/3.1", "tcp"}

// optionalUpgrade matches the Upgrade headers to ignore: protocols that begin with another letter than those in upgrades, and TLS. Envoy refuses
// expressions that would spell out "none of these".
const optionalUpgrade = "(?i)(?:[^wst].*|tls/.*)"

// http1Server returns the options of listeners for HTTP/1 clients. An offer to upgrade to another protocol is ignored, as servers do: Apache's client
// offers TLS/1.2 with each request.
func http1Server() *corev3.Http1ProtocolOptions {
	return &corev3.Http1ProtocolOptions{
		AcceptHttp_10:         true,
		DefaultHostForHttp_10: unnamedHost,
		EnableTrailers:        true,
		IgnoreHttp_11Upgrade: []*matcherv3.StringMatcher{{MatchPattern: &matcherv3.StringMatcher_SafeRegex{
			SafeRegex: &matcherv3.RegexMatcher{Regex: optionalUpgrade},
		}}},
	}
}

// http1Client returns the options for applications that speak HTTP/1.1.
func http1Client() *corev3.Http1ProtocolOptions {
	return &corev3.Http1ProtocolOptions{EnableTrailers: true}
}

// commonHTTP returns the options that all clusters of HTTP ports share.
func commonHTTP() *corev3.HttpProtocolOptions {
	return &corev3.HttpProtocolOptions{MaxHeadersCount: u32(headerCount), MaxResponseHeadersKb: u32(headersKB)}
}

// pausedStreams is the number of full stream windows that fit the window of a connection, which HTTP/2 limits to 2 GiB.
const pausedStreams = 100

// http2 returns the options of HTTP/2 connections, with a window for each stream. The connection's own window has room for pausedStreams, so that
// one whose receiver pauses does not hold up the others.
func http2(window uint32) *corev3.Http2ProtocolOptions {
	return &corev3.Http2ProtocolOptions{
		InitialStreamWindowSize:     u32(window),
		InitialConnectionWindowSize: u32(pausedStreams * window),
		MaxHeaderFieldSizeKb:        u32(headerKB),
	}
}

func explicitHTTP1() *upstreamhttpv3.HttpProtocolOptions_ExplicitHttpConfig_ {
	return &upstreamhttpv3.HttpProtocolOptions_ExplicitHttpConfig_{ExplicitHttpConfig: &upstreamhttpv3.HttpProtocolOptions_ExplicitHttpConfig{
		ProtocolConfig: &upstreamhttpv3.HttpProtocolOptions_ExplicitHttpConfig_HttpProtocolOptions{HttpProtocolOptions: http1Client()},
	}}
}

func explicitHTTP2(o *corev3.Http2ProtocolOptions) *upstreamhttpv3.HttpProtocolOptions_ExplicitHttpConfig_ {
	return &upstreamhttpv3.HttpProtocolOptions_ExplicitHttpConfig_{ExplicitHttpConfig: &upstreamhttpv3.HttpProtocolOptions_ExplicitHttpConfig{
		ProtocolConfig: &upstreamhttpv3.HttpProtocolOptions_ExplicitHttpConfig_Http2ProtocolOptions{Http2ProtocolOptions: o},
	}}
}
