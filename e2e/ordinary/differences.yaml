# What is different for an application or a client when its calls go through Hanse, and what to do about it. `make e2e-ordinary` fails when a
# difference is not listed here, and when one that is listed does not occur. In every text * stands for anything, and an empty one for nothing;
# what an entry leaves out may be anything. The fields what, why and instead are Markdown: `make docs` copies them into the manual.

# Header case

- fact: app names as written
  what: Request header names reach the application in lower case.
  why: Envoys use HTTP/2 between them, which requires lower case.
  instead: Compare names case-insensitively (RFC 9110), or declare the port as TCP.
- fact: header * is written
  what: Response header names reach the client in lower case.
  why: Envoys use HTTP/2 between them, which requires lower case.
  instead: Compare names case-insensitively (RFC 9110), or declare the port as TCP.

# Added, removed and merged headers

- fact: app header x-forwarded-client-cert
  what: Requests carry `x-forwarded-client-cert`.
  why: It holds the client's SPIFFE ID, and replaces any value that the client sent.
  instead: Ignore it if you do not need it.
- fact: app header x_forwarded_client_cert
  cases: ["headers: a false identity, written for CGI"]
  with: ""
  what: The request header `x_forwarded_client_cert` is removed.
  why: CGI and WSGI applications could not distinguish it from the real identity header.
  instead: Rename the header. Other names with underscores are preserved.
- fact: app header x-forwarded-proto
  without: ""
  what: Requests without `x-forwarded-proto` get one.
  why: Envoy records the scheme that the client used.
  instead: Expect `http` in URLs that are built from it.
- fact: app header x-request-id
  without: ""
  what: Requests without `x-request-id` get one.
  why: The ID correlates access logs.
  instead: Ignore it if you do not need it.
- fact: app header x-hanse-from
  callers: [pod near]
  without: ""
  what: Requests to a pod without a sidecar in the client's own cluster carry `x-hanse-from`.
  why: It tells a server's Envoy that the request can fail over, and this pod has no Envoy to remove it.
  instead: Ignore it, or give the pod a sidecar.
- fact: app header x-envoy-*
  what: Requests carry `x-envoy-*` headers.
  why: The client's Envoy counts attempts.
  instead: Ignore them.
- fact: header x-envoy-upstream-service-time
  what: Responses carry `x-envoy-upstream-service-time`.
  why: The client's Envoy reports the latency in milliseconds.
  instead: Ignore it.
- fact: app header accept
  cases: ["headers: twice"]
  what: Repeated `Accept` headers arrive as one.
  why: Envoy joins them with commas.
  instead: Nothing. The forms are equivalent (RFC 9110).
- fact: app header cookie
  cases: ["headers: two cookies"]
  what: Repeated `Cookie` headers arrive as one.
  why: Envoy joins them.
  instead: Nothing. The forms are equivalent (RFC 9113).
- fact: app header upgrade
  cases: ["upgrade: *", "client: *"]
  with: ""
  what: An `Upgrade` header that offers HTTP/2 is removed.
  why: The offer is hop-by-hop, and Envoy declines it.
  instead: To use HTTP/2, declare the port as `http2`.
- fact: app header http2-settings
  cases: ["upgrade: *", "client: *"]
  what: The `HTTP2-Settings` header is removed.
  why: It belongs to the hop-by-hop upgrade offer.
  instead: To use HTTP/2, declare the port as `http2`.

# HTTP versions

- fact: reason phrase
  cases: ["answer: *"]
  what: Custom reason phrases are lost.
  why: HTTP/2 carries only the status code.
  instead: Put the text in the body, or declare the port as TCP.
- fact: version
  cases: ["answer: of HTTP/1.0"]
  what: An HTTP/1.0 response reaches the client as HTTP/1.1.
  why: The client's Envoy writes the response.
  instead: Nothing.
- fact: app line
  cases: ["go, HTTP/2 to a port of HTTP/1.1: *", "client: curl, HTTP/2", "client: python, httpx, h2"]
  what: An HTTP/2 request to an `http` port arrives as HTTP/1.1.
  why: Envoy uses the port's declared protocol.
  instead: Declare the port as `http2`.
- fact: app line
  cases: ["http1.0*", "client: curl, HTTP/1.0", "client: nginx in front"]
  without: "* HTTP/1.0"
  with: "* HTTP/1.1"
  what: An HTTP/1.0 request arrives as HTTP/1.1.
  why: Envoy uses the port's declared protocol.
  instead: Nothing.
- fact: version
  cases: ["http1.0*"]
  with: HTTP/1.0
  what: HTTP/1.0 clients get HTTP/1.0 responses.
  why: Envoy responds in the client's version.
  instead: Nothing.
- fact: app header host
  cases: ["http1.0 without host"]
  without: ""
  what: An HTTP/1.0 request without `Host` gets one.
  why: HTTP/1.1 requires the header.
  instead: Handle an unknown host as you would a missing one.
- fact: app header expect
  cases: ["go, HTTP/2 to a port of HTTP/1.1: *"]
  what: A Go server sees `Expect` from HTTP/2 clients of an `http` port.
  why: The request arrives as HTTP/1.1, where Go exposes the header.
  instead: Declare the port as `http2`.
- fact: app line
  cases: ["path: whole URL"]
  what: An absolute URL in the request line arrives as a path.
  why: Envoy moves the host to the `Host` header (RFC 9112).
  instead: If the application is a forward proxy, declare the port as TCP.

# Rejected requests and closed connections

- fact: status
  cases: ["answer: none"]
  with: "503 *"
  what: The client gets 503 if the application closes without responding.
  why: The client's Envoy responds instead.
  instead: Treat it as a closed connection. Safe requests were already retried.
- fact: status
  cases: ["answer: twice chunked"]
  with: "502 *"
  what: A response with two `Transfer-Encoding` headers becomes 502.
  why: HTTP forbids chunking twice.
  instead: Send the header once, or declare the port as TCP.
- fact: status
  cases: ["http1.1 half-closed"]
  with: "none: closed"
  what: A client that half-closes its connection gets no response.
  why: Envoy treats it as disconnected.
  instead: Close after reading the response (`nc` without `-N`), or declare the port as TCP.
- fact: status
  cases: ["path: bare UTF-8", "path: a fragment"]
  with: "400*"
  what: A path with raw UTF-8 or a fragment gets 400.
  why: Neither is valid in a request target.
  instead: Percent-encode it (`ü` is `%C3%BC`), or declare the port as TCP.
- fact: status
  cases: ["method: QUERY without a type"]
  with: "400*"
  what: A QUERY request without `Content-Type` gets 400.
  why: The method requires the header (RFC 10008).
  instead: Send `Content-Type`, or declare the port as TCP.
- fact: status
  cases: ["headers: the length twice"]
  with: "400*"
  what: A request with two `Content-Length` headers gets 400.
  why: Ambiguous framing enables request smuggling.
  instead: Send the header once, or declare the port as TCP.
- fact: status
  cases: ["path: of the server"]
  with: "404*"
  what: The request `OPTIONS *` gets 404.
  why: Routes match only paths.
  instead: Request a path, or declare the port as TCP.
- fact: end
  cases: ["tcp: the application resets"]
  with: <closed>
  what: A TCP reset from the application reaches the client as a normal close.
  why: A reset would discard data that the application already sent.
  instead: Report errors in your protocol before closing.

# Requests to --open-http

- fact: status
  cases: ["http1.0 without host"]
  callers: ["vm by host"]
  with: "404*"
  what: A request without `Host` gets 404.
  why: The header selects the service.
  instead: Send `Host`, or use `--upstream`.
- fact: app header host
  cases: ["host: with a dot behind"]
  callers: ["vm by host"]
  what: A trailing dot is removed from `Host`.
  why: Envoy strips it before looking up the service.
  instead: Nothing. Requests through `--upstream` keep the dot.
