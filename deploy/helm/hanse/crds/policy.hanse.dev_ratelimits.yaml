# Written by 'make generate' from api/policy.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ratelimits.policy.hanse.dev
spec:
  group: policy.hanse.dev
  names:
    categories:
    - hanse
    kind: RateLimit
    listKind: RateLimitList
    plural: ratelimits
    singular: ratelimit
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
              limits:
                description: Rate limits, all of which are enforced
                items:
                  properties:
                    burst:
                      description: Maximum number of requests allowed at once after
                        an idle period. Defaults to the value of requests; 0 means
                        the default
                      format: int64
                      maximum: 1000000000
                      minimum: 0
                      type: integer
                    every:
                      description: The interval, from 50ms to 24h
                      pattern: ^[1-9][0-9]{0,8}(ms|s|m|h)$
                      type: string
                    key:
                      description: Gives each value of a header, path or claim its
                        own bucket, within the scope of per. Requests without a value
                        share one bucket. Each proxy keeps the 10,000 most recently
                        used buckets of a limit
                      properties:
                        claim:
                          description: One bucket per value of this claim of a verified
                            token
                          properties:
                            name:
                              description: The claim's name
                              maxLength: 256
                              minLength: 1
                              type: string
                            provider:
                              description: The JWTProvider that must have issued the
                                token
                              maxLength: 63
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                              type: string
                            within:
                              description: For a nested claim, the names of the enclosing
                                objects, outermost first
                              items:
                                maxLength: 256
                                minLength: 1
                                type: string
                              maxItems: 4
                              type: array
                          required:
                          - provider
                          - name
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        header:
                          description: One bucket per value of this header
                          maxLength: 256
                          pattern: ^[A-Za-z0-9_-]*$
                          type: string
                        path:
                          description: One bucket per normalized path, without the
                            query string
                          type: boolean
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    match:
                      description: 'The requests that the limit counts. Default: all
                        requests'
                      properties:
                        notTokens:
                          description: Tokens that exempt a request from the limit
                          items:
                            properties:
                              claims:
                                description: 'Claims to match; all must match. Default:
                                  any valid token'
                                items:
                                  properties:
                                    name:
                                      description: The claim's name. Where a match
                                        denies the request, a name with dots also
                                        matches the nested claim of that path
                                      maxLength: 256
                                      minLength: 1
                                      type: string
                                    values:
                                      description: Values to match; the claim must
                                        equal one of them or, if it is a list, contain
                                        one. Boolean claims match true or false; a
                                        lone wildcard matches any type. Numeric claims
                                        match only where a match denies the request.
                                        The scope and scp claims are treated as space-separated
                                        lists
                                      items:
                                        maxLength: 1024
                                        type: string
                                      maxItems: 64
                                      minItems: 1
                                      type: array
                                    wildcards:
                                      description: If true, a leading or trailing
                                        * in a value matches any text. If false, *
                                        is literal. Required if a value starts or
                                        ends with *
                                      type: boolean
                                    within:
                                      description: For a nested claim, the names of
                                        the enclosing objects, outermost first
                                      items:
                                        maxLength: 256
                                        minLength: 1
                                        type: string
                                      maxItems: 4
                                      type: array
                                  required:
                                  - name
                                  - values
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 16
                                type: array
                              provider:
                                description: The JWTProvider that must have issued
                                  the token
                                maxLength: 63
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                type: string
                            required:
                            - provider
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          maxItems: 16
                          type: array
                        to:
                          description: Requests to count; any entry may match. A request
                            is counted if some application could read it as a match,
                            as with //login
                          items:
                            properties:
                              headers:
                                description: Headers, all of which must match
                                items:
                                  properties:
                                    name:
                                      description: Header name, case-insensitive
                                      maxLength: 256
                                      minLength: 1
                                      pattern: ^[A-Za-z0-9!#$&'*+.^_|~-]+$
                                      type: string
                                    values:
                                      description: Values to match; the header must
                                        have one of them
                                      items:
                                        maxLength: 1024
                                        type: string
                                      maxItems: 64
                                      minItems: 1
                                      type: array
                                    wildcards:
                                      description: If true, a leading or trailing
                                        * in a value matches any text. If false, *
                                        is literal. Required if a value other than
                                        */* starts or ends with *
                                      type: boolean
                                  required:
                                  - name
                                  - values
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 16
                                type: array
                              methods:
                                description: Methods
                                items:
                                  maxLength: 32
                                  pattern: ^[A-Z]+$
                                  type: string
                                maxItems: 32
                                type: array
                              notHeaders:
                                description: Headers, none of which may match
                                items:
                                  properties:
                                    name:
                                      description: Header name, case-insensitive
                                      maxLength: 256
                                      minLength: 1
                                      pattern: ^[A-Za-z0-9!#$&'*+.^_|~-]+$
                                      type: string
                                    values:
                                      description: Values to match; the header must
                                        have one of them
                                      items:
                                        maxLength: 1024
                                        type: string
                                      maxItems: 64
                                      minItems: 1
                                      type: array
                                    wildcards:
                                      description: If true, a leading or trailing
                                        * in a value matches any text. If false, *
                                        is literal. Required if a value other than
                                        */* starts or ends with *
                                      type: boolean
                                  required:
                                  - name
                                  - values
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 16
                                type: array
                              notMethods:
                                description: Methods that the request must not have
                                items:
                                  maxLength: 32
                                  pattern: ^[A-Z]+$
                                  type: string
                                maxItems: 32
                                type: array
                              notPaths:
                                description: Paths that the request must not have,
                                  in the same syntax as paths
                                items:
                                  maxLength: 1024
                                  pattern: ^/([^?#*\\\s]|[{][*][*]?[}])*[*]?$
                                  type: string
                                maxItems: 64
                                type: array
                              paths:
                                description: Request paths, without the query string.
                                  A trailing * matches any suffix, {*} one segment,
                                  and {**} all segments before a suffix, as in /{**}/info
                                  or /{**}.js. Percent-encode non-ASCII characters.
                                  A request is denied if the rule's decision depends
                                  on how the application normalizes its path, as with
                                  //admin or /a/%2e%2e/admin
                                items:
                                  maxLength: 1024
                                  pattern: ^/([^?#*\\\s]|[{][*][*]?[}])*[*]?$
                                  type: string
                                maxItems: 64
                                type: array
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          maxItems: 64
                          type: array
                        tokens:
                          description: End-user tokens (JWT) of which the request
                            must have one
                          items:
                            properties:
                              claims:
                                description: 'Claims to match; all must match. Default:
                                  any valid token'
                                items:
                                  properties:
                                    name:
                                      description: The claim's name. Where a match
                                        denies the request, a name with dots also
                                        matches the nested claim of that path
                                      maxLength: 256
                                      minLength: 1
                                      type: string
                                    values:
                                      description: Values to match; the claim must
                                        equal one of them or, if it is a list, contain
                                        one. Boolean claims match true or false; a
                                        lone wildcard matches any type. Numeric claims
                                        match only where a match denies the request.
                                        The scope and scp claims are treated as space-separated
                                        lists
                                      items:
                                        maxLength: 1024
                                        type: string
                                      maxItems: 64
                                      minItems: 1
                                      type: array
                                    wildcards:
                                      description: If true, a leading or trailing
                                        * in a value matches any text. If false, *
                                        is literal. Required if a value starts or
                                        ends with *
                                      type: boolean
                                    within:
                                      description: For a nested claim, the names of
                                        the enclosing objects, outermost first
                                      items:
                                        maxLength: 256
                                        minLength: 1
                                        type: string
                                      maxItems: 4
                                      type: array
                                  required:
                                  - name
                                  - values
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 16
                                type: array
                              provider:
                                description: The JWTProvider that must have issued
                                  the token
                                maxLength: 63
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                type: string
                            required:
                            - provider
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          maxItems: 16
                          type: array
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    per:
                      description: Scope of the limit. Workload counts all requests
                        to one workload. Caller counts each client identity's requests
                        to one workload; pods without a sidecar share the identity
                        of their cluster or namespace, and a Gateway's clients are
                        counted by their address. Cluster divides the limit equally
                        among the cluster's ready workloads, so with uneven load some
                        requests are rejected before the total is reached. The workloads
                        behind a gateway count as one workload, except with Cluster,
                        where each counts. Federation-wide limits are not supported
                        yet
                      enum:
                      - Workload
                      - Caller
                      - Cluster
                      type: string
                    requests:
                      description: Number of requests allowed per interval
                      format: int64
                      maximum: 1000000000
                      minimum: 1
                      type: integer
                  required:
                  - per
                  - requests
                  - every
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                maxItems: 16
                minItems: 1
                type: array
              mode:
                description: DryRun denies nothing and counts the requests that would
                  be denied
                enum:
                - Enforce
                - DryRun
                type: string
              target:
                description: The service ports that the policy applies to. Only HTTP
                  and gRPC ports are rate limited; the cluster reports any other selected
                  ports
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
            required:
            - target
            - limits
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
