# Written by 'make generate' from api/policy.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: failoverpolicies.policy.hanse.dev
spec:
  group: policy.hanse.dev
  names:
    categories:
    - hanse
    kind: FailoverPolicy
    listKind: FailoverPolicyList
    plural: failoverpolicies
    singular: failoverpolicy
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
              failover:
                description: The failover order for clients in each region
                items:
                  properties:
                    active:
                      description: 'The only cluster that serves, for all clients;
                        the others reject requests. Implies unready: Reject. Changed
                        by ''hanse switchover''. Requires namespace, services and
                        a single entry with from: *'
                      maxLength: 63
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$
                      type: string
                    failback:
                      description: How traffic returns to capacity that has recovered
                        from an outage
                      properties:
                        hold:
                          description: How long recovered capacity must stay ready
                            before traffic returns. Until then it is used only as
                            a last resort. Default 0s
                          maxLength: 16
                          pattern: ^([0-9]+h)?([0-9]+m)?([0-9]+s)?$
                          type: string
                        manual:
                          description: Fail back only after 'hanse failback POLICY'.
                            Until then, recovered capacity is used only as a last
                            resort
                          type: boolean
                        over:
                          description: Ramp-up period after the hold, in which the
                            share grows to 10, 25, 50 and 100%. Default 30s; 0s returns
                            all traffic at once
                          maxLength: 16
                          pattern: ^([0-9]+h)?([0-9]+m)?([0-9]+s)?$
                          type: string
                        released:
                          description: With manual, capacity that had recovered by
                            this time may receive traffic again. Set by 'hanse failback'
                          maxLength: 20
                          pattern: ^([0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z)?$
                          type: string
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    from:
                      description: The client's region. * matches every region without
                        its own entry
                      maxLength: 63
                      pattern: ^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$
                      type: string
                    only:
                      description: Never fail over to regions or clusters that are
                        not listed in to or steps
                      type: boolean
                    paused:
                      description: With active, no cluster serves. Set by 'hanse switchover'
                        until the former cluster has stopped serving
                      type: boolean
                    shift:
                      description: Move traffic away from zones and clusters that
                        are ready but failing, and from slow zones, and order unlisted
                        regions by distance. False also stops servers from refusing
                        requests and shedding load. Default true
                      type: boolean
                    shiftSlow:
                      description: 'Also move requests out of a cluster that is slow
                        but succeeds. Between the zones of a cluster, they move without
                        this. Not valid with shift: false. Default false'
                      type: boolean
                    spillBelow:
                      description: Percentage of ready capacity below which a zone,
                        region or step spills part of its traffic over to the next.
                        Default 71; in a file, 0 means the default
                      format: int64
                      maximum: 100
                      minimum: 1
                      type: integer
                    steps:
                      description: 'Alternative to the to field: groups of clusters
                        or regions, in failover order. The client''s own region comes
                        first, unless a step lists one of its clusters, in which case
                        only the steps determine the order. Unlisted clusters come
                        last'
                      items:
                        properties:
                          clusters:
                            description: Clusters that share this step's traffic.
                              Listing a cluster takes precedence over listing its
                              region
                            items:
                              maxLength: 63
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                              type: string
                            maxItems: 100
                            type: array
                          regions:
                            description: Regions that share this step's traffic, excluding
                              clusters that any step lists by name
                            items:
                              maxLength: 63
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                              type: string
                            maxItems: 100
                            type: array
                          weights:
                            additionalProperties:
                              format: int64
                              type: integer
                            description: Each cluster's weight within the step, 1
                              to 1000. By default, a FailoverPolicy distributes traffic
                              by ready capacity
                            maxProperties: 100
                            type: object
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      maxItems: 16
                      type: array
                    to:
                      description: The regions to fail over to after the client's
                        own, nearest first. Optional if only is set
                      items:
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        type: string
                      maxItems: 100
                      type: array
                    unready:
                      description: 'LastResort, the default, uses unready workloads
                        when no other is left. With Reject they get no requests, and
                        their connections are closed; it requires namespace, services
                        and a single entry with from: *'
                      enum:
                      - LastResort
                      - Reject
                      type: string
                  required:
                  - from
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                maxItems: 1000
                minItems: 1
                type: array
              namespace:
                description: 'The object''s own namespace, which can be left out.
                  In the namespace hanse-system: those that it is about; * is every
                  namespace'
                maxLength: 63
                pattern: ^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)?$
                type: string
              services:
                description: 'Limits the policy to these services in the namespace.
                  Default: all services'
                items:
                  maxLength: 63
                  pattern: ^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$
                  type: string
                maxItems: 10000
                type: array
            required:
            - failover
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
