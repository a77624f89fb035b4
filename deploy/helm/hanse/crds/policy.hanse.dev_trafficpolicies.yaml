# Written by 'make generate' from api/policy.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: trafficpolicies.policy.hanse.dev
spec:
  group: policy.hanse.dev
  names:
    categories:
    - hanse
    kind: TrafficPolicy
    listKind: TrafficPolicyList
    plural: trafficpolicies
    singular: trafficpolicy
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Accepted")].status
      name: Accepted
      type: string
    - jsonPath: .status.conditions[?(@.type=="Programmed")].status
      name: Programmed
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Scoped")].reason
      name: Scope
      type: string
    name: v1
    schema:
      openAPIV3Schema:
        description: A document of Hanse's federation. The spec is the document's;
          see docs/policies.md
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            properties:
              balance:
                description: Load balancing across endpoints of the same priority
                properties:
                  algorithm:
                    description: Load balancing algorithm. Default LeastRequest
                    enum:
                    - LeastRequest
                    - RoundRobin
                    - Random
                    type: string
                  perRequest:
                    description: Lets clients address 32 sidecars behind a cluster's
                      gateways individually, instead of 8. Requires target.services.
                      Session affinity and rate limits imply it for the services that
                      they name
                    type: boolean
                  requestsPerConnection:
                    description: Number of HTTP requests after which a new connection
                      is opened. Default 1,000; 0 means the default. If it is set
                      without perRequest, gateways balance connections instead of
                      requests
                    format: int32
                    maximum: 1000000
                    minimum: 0
                    type: integer
                type: object
                x-kubernetes-preserve-unknown-fields: true
              body:
                description: Request body limits. They apply to HTTP, but not to gRPC
                properties:
                  maxBytes:
                    description: Maximum request body size; larger requests get 413.
                      0 means no limit. A body of unknown length is counted while
                      it streams; Envoy before 1.40 holds it in memory
                    format: int32
                    maximum: 1073741824
                    minimum: 0
                    type: integer
                type: object
                x-kubernetes-preserve-unknown-fields: true
              circuit:
                description: Circuit breaker, per client proxy. Requests over a limit
                  fail at once with 503
                properties:
                  maxConnections:
                    description: Maximum number of connections; 0 means no limit.
                      Each TCP connection counts as one, and connections over the
                      limit are closed. Many HTTP requests share a connection, and
                      each Envoy worker thread may always open one to each endpoint
                    format: int32
                    maximum: 1000000
                    minimum: 0
                    type: integer
                  maxPending:
                    description: Maximum number of HTTP requests waiting for a connection;
                      0 means no limit
                    format: int32
                    maximum: 1000000
                    minimum: 0
                    type: integer
                  maxRequests:
                    description: Maximum number of HTTP requests in flight; 0 means
                      no limit
                    format: int32
                    maximum: 1000000
                    minimum: 0
                    type: integer
                type: object
                x-kubernetes-preserve-unknown-fields: true
              fault:
                description: Fault injection for HTTP requests, to test how clients
                  handle failures
                properties:
                  abort:
                    description: Fails requests with an error status without forwarding
                      them
                    properties:
                      percent:
                        description: Percentage of requests affected
                        format: int32
                        maximum: 100
                        minimum: 1
                        type: integer
                      status:
                        description: HTTP status code of the response
                        format: int32
                        maximum: 599
                        minimum: 400
                        type: integer
                    required:
                    - status
                    - percent
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  delay:
                    description: Delays requests before forwarding them
                    properties:
                      duration:
                        description: Length of the delay. Timeouts start after the
                          delay
                        maxLength: 24
                        pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                        type: string
                      percent:
                        description: Percentage of requests affected
                        format: int32
                        maximum: 100
                        minimum: 1
                        type: integer
                    required:
                    - duration
                    - percent
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  until:
                    description: When fault injection stops, even if the control plane
                      is down. Required with abort or delay
                    format: date-time
                    type: string
                type: object
                x-kubernetes-preserve-unknown-fields: true
              from:
                description: 'The clients'' clusters. Default: all clusters'
                items:
                  maxLength: 63
                  pattern: ^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$
                  type: string
                maxItems: 10000
                type: array
              log:
                description: Access logging of requests and TCP connections, on both
                  the client and the server side. It applies to all clients, so from
                  must be omitted
                properties:
                  disabled:
                    description: Disables access logging, to exempt services from
                      a broader policy
                    type: boolean
                  percent:
                    description: Percentage of ordinary requests to log. Default 1.
                      Failed, denied, retried and slow requests are always logged
                    format: int32
                    maximum: 100
                    minimum: 0
                    type: integer
                  slow:
                    description: Duration from which requests and TCP connections
                      are always logged. Default 1s
                    maxLength: 24
                    pattern: ^(([0-9]{1,5}(h|m|s|ms)){1,4})?$
                    type: string
                type: object
                x-kubernetes-preserve-unknown-fields: true
              outlier:
                description: 'Outlier detection: temporarily ejects workloads that
                  fail HTTP requests while the service''s other workloads in the cluster
                  do not. It is on by default. It applies to all clients, so from
                  must be omitted'
                properties:
                  duration:
                    description: Base ejection time. Default 30s. It doubles each
                      time the workload fails again soon afterwards, up to ten times
                      this value
                    maxLength: 24
                    pattern: ^(([0-9]{1,5}(h|m|s|ms)){1,4})?$
                    type: string
                  errorPercent:
                    description: Percentage of its recent requests that a workload
                      must fail to be ejected. Default 20 in comparison with the workloads
                      of its zone, and 50 with those of other zones or with session
                      affinity. The error rate of the other workloads must be below
                      half of its own
                    format: int32
                    maximum: 100
                    minimum: 20
                    type: integer
                  maxPercent:
                    description: Maximum percentage of the service's ready workloads
                      in a cluster that may be ejected at once, rounded down. The
                      last workload is never ejected. Default 50; 0 disables ejection
                    format: int32
                    maximum: 100
                    minimum: 0
                    type: integer
                  minCalls:
                    description: Minimum number of requests in the last minute before
                      a workload is evaluated; the other workloads together must have
                      served as many. Default 20; 0 means the default
                    format: int32
                    maximum: 1000000
                    minimum: 0
                    type: integer
                type: object
                x-kubernetes-preserve-unknown-fields: true
              retry:
                description: Retries of failed HTTP requests
                properties:
                  attempts:
                    description: Maximum number of retries. Default 4; 0 disables
                      them
                    format: int32
                    maximum: 10
                    minimum: 0
                    type: integer
                  budget:
                    description: 'Retry budget, which limits concurrent retries. Default:
                      1000 concurrent retries'
                    properties:
                      min:
                        description: Number of concurrent retries that is always allowed.
                          Default 0
                        format: int32
                        maximum: 100000
                        minimum: 0
                        type: integer
                      percent:
                        description: Maximum concurrent retries, as a percentage of
                          the requests in flight
                        format: int32
                        maximum: 100
                        minimum: 1
                        type: integer
                    required:
                    - percent
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  perTry:
                    description: 'Per-attempt timeout, after which a GET or HEAD request
                      is retried. Default: none'
                    maxLength: 24
                    pattern: ^(([0-9]{1,5}(h|m|s|ms)){1,4})?$
                    type: string
                  unsafe:
                    description: Retry all methods like GET and HEAD, so the application
                      may receive a POST twice. gRPC requests are then retried after
                      UNAVAILABLE, and with ServerError also after INTERNAL. Requires
                      when to be GatewayError or ServerError
                    type: boolean
                  when:
                    description: 'When GET and HEAD requests are retried; each value
                      includes the previous ones. Reset (the default): the connection
                      broke or the attempt exceeded perTry. GatewayError: 502, 503
                      and 504 responses. ServerError: all 5xx responses. Requests
                      that did not reach the application are retried for all methods'
                    enum:
                    - Reset
                    - GatewayError
                    - ServerError
                    type: string
                type: object
                x-kubernetes-preserve-unknown-fields: true
              session:
                description: 'Session affinity: sends the HTTP requests of a session
                  to the same endpoint while the set of endpoints is unchanged. In
                  remote clusters, that holds only for services that target.services
                  names; otherwise only the cluster is the same'
                properties:
                  cookie:
                    description: Identifies a session by a cookie's value. Set either
                      cookie or header
                    properties:
                      name:
                        description: The cookie's name
                        maxLength: 256
                        minLength: 1
                        pattern: ^[A-Za-z0-9!#$&'*+.^_|~-]+$
                        type: string
                      ttl:
                        description: Lifetime of the cookie that the proxy sets for
                          clients without one; 0s lasts until the browser closes.
                          If omitted, the application must set the cookie
                        maxLength: 24
                        pattern: ^(([0-9]{1,5}(h|m|s|ms)){1,4})?$
                        type: string
                    required:
                    - name
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  header:
                    description: Identifies a session by this header's value. Set
                      either cookie or header
                    maxLength: 256
                    pattern: ^[A-Za-z0-9!#$&'*+.^_|~-]*$
                    type: string
                type: object
                x-kubernetes-preserve-unknown-fields: true
              target:
                description: The destination service ports. target.clusters must be
                  omitted, because the settings are the same for all serving clusters
                properties:
                  clusters:
                    description: 'The clusters that serve the requests. Default: all
                      clusters'
                    items:
                      maxLength: 63
                      pattern: ^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$
                      type: string
                    maxItems: 10000
                    type: array
                  gateways:
                    description: Gateway names, instead of services, in an AuthorizationPolicy
                      or RateLimit. The policy then applies to the clients of these
                      ingresses, and ports are the numbers of their listeners
                    items:
                      maxLength: 63
                      pattern: ^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$
                      type: string
                    maxItems: 100
                    type: array
                  namespaces:
                    description: 'The object''s own namespace, which can be left out.
                      In the namespace hanse-system: those that it is about; * is
                      every namespace'
                    items:
                      maxLength: 63
                      pattern: ^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$
                      type: string
                    maxItems: 10000
                    minItems: 1
                    type: array
                  ports:
                    description: 'Port names or numbers. Default: all ports'
                    items:
                      maxLength: 63
                      pattern: ^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$
                      type: string
                    maxItems: 100
                    type: array
                  services:
                    description: 'Service names. Default: all services in the namespaces'
                    items:
                      maxLength: 63
                      pattern: ^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$
                      type: string
                    maxItems: 10000
                    type: array
                type: object
                x-kubernetes-preserve-unknown-fields: true
              tcp:
                description: TCP connection settings
                properties:
                  idle:
                    description: 'Idle timeout, after which a connection without data
                      in either direction is closed. Default: none'
                    maxLength: 24
                    pattern: ^(([0-9]{1,5}(h|m|s|ms)){1,4})?$
                    type: string
                type: object
                x-kubernetes-preserve-unknown-fields: true
              timeouts:
                description: Connection, request and idle timeouts
                properties:
                  connect:
                    description: Timeout for connecting to an endpoint, including
                      the TLS handshake, before another endpoint is tried. Default
                      1s, or more if a gateway is distant; 20s for TCP ports with
                      sidecars in the same cluster, or behind one gateway address;
                      3s for external services
                    maxLength: 24
                    pattern: ^(([0-9]{1,5}(h|m|s|ms)){1,4})?$
                    type: string
                  idle:
                    description: 'Idle timeout: how long an HTTP request may go without
                      data in either direction. Default: none'
                    maxLength: 24
                    pattern: ^(([0-9]{1,5}(h|m|s|ms)){1,4})?$
                    type: string
                  request:
                    description: 'Timeout for an HTTP request including retries, from
                      the end of the request to the end of the response. On timeout
                      the client gets 504. Default: none'
                    maxLength: 24
                    pattern: ^(([0-9]{1,5}(h|m|s|ms)){1,4})?$
                    type: string
                type: object
                x-kubernetes-preserve-unknown-fields: true
              trace:
                description: Tracing of HTTP requests, on proxies that have a trace
                  collector configured. Requests that are already part of a trace
                  are traced regardless of this setting
                properties:
                  percent:
                    description: 'Percentage of untraced requests for which a trace
                      is started. Default 0. Each proxy uses one sampling rate for
                      all requests: the highest among the services that it sends requests
                      to or serves'
                    format: int32
                    maximum: 100
                    minimum: 0
                    type: integer
                type: object
                x-kubernetes-preserve-unknown-fields: true
            required:
            - target
            type: object
            x-kubernetes-preserve-unknown-fields: true
          status:
            default:
              observedGeneration: -1
            properties:
              conditions:
                description: 'Accepted: whether the federation has the policy. Programmed:
                  whether every Envoy that is concerned follows. Ready: both. Otherwise
                  Stalled if the policy is rejected, or else Reconciling'
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    observedGeneration:
                      format: int64
                      type: integer
                    reason:
                      type: string
                    status:
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      type: string
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              document:
                description: The document's name in the federation
                type: string
              index:
                description: The Raft index of the document's last change; 0 if it
                  was not accepted
                format: int64
                type: integer
              observedGeneration:
                description: The generation that the conditions describe; -1 until
                  the agent has written them
                format: int64
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
