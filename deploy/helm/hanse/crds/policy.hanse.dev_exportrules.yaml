# Written by 'make generate' from api/policy.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: exportrules.policy.hanse.dev
spec:
  group: policy.hanse.dev
  names:
    categories:
    - hanse
    kind: ExportRule
    listKind: ExportRuleList
    plural: exportrules
    singular: exportrule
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
              from:
                description: The exporting clusters, by name or by a label such as
                  env=prod. * matches all clusters
                items:
                  maxLength: 63
                  pattern: ^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?|[a-z0-9][-a-z0-9./]*=[a-z0-9][-a-z0-9.]*)$
                  type: string
                maxItems: 10000
                minItems: 1
                type: array
              namespaces:
                description: 'The object''s own namespace, which can be left out.
                  In the namespace hanse-system: those that it is about; * is every
                  namespace'
                items:
                  maxLength: 63
                  pattern: ^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$
                  type: string
                maxItems: 10000
                minItems: 1
                type: array
              services:
                description: 'Limits the rule to these services. Default: all exported
                  services in the namespaces'
                items:
                  maxLength: 63
                  pattern: ^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$
                  type: string
                maxItems: 10000
                type: array
              to:
                description: The importing clusters, by name or by a label such as
                  env=prod, or spiffe://DOMAIN for a ForeignTrustDomain. * matches
                  all clusters, and no foreign trust domain
                items:
                  maxLength: 63
                  pattern: ^([*]|[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?|spiffe://[a-z0-9._-]+|[a-z0-9][-a-z0-9./]*=[a-z0-9][-a-z0-9.]*)$
                  type: string
                maxItems: 10000
                minItems: 1
                type: array
            required:
            - from
            - to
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
