{{- if .Values.agent.enabled }}
{{- $c := dict "root" $ "component" "agent" -}}
{{- /* Verbs: what is applied on the server's side needs create and patch, what an informer follows list and watch. */ -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: hanse-agent
  labels:
    {{- include "hanse.labels" $c | nindent 4 }}
rules:
  # What the cluster has, and where.
  - apiGroups: [""]
    resources: [namespaces, nodes, services]
    verbs: [list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
  - apiGroups: [networking.k8s.io]
    resources: [servicecidrs]
    verbs: [list, watch]
  {{- if ne (toString .Values.agent.watchPods) "false" }}
  # Which pods have a sidecar, which requests must never bypass.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
  # Which NetworkPolicies block them, and which clients the egress gateways deny.
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [list, watch]
  # The addresses of remote gateways, in the namespaces that have this policy. The agent cannot create it.
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    resourceNames: [hanse-remote-gateways]
    verbs: [patch]
  {{- end }}
  # What the cluster exports.
  - apiGroups: [multicluster.x-k8s.io]
    resources: [serviceexports]
    verbs: [list, watch]
  - apiGroups: [multicluster.x-k8s.io]
    resources: [serviceexports/status]
    verbs: [patch]
  # What it imports, with the Services and EndpointSlices derived from that in the same namespaces, which an import owns.
  - apiGroups: [multicluster.x-k8s.io]
    resources: [serviceimports]
    verbs: [list, watch, create, patch, delete]
  - apiGroups: [multicluster.x-k8s.io]
    resources: [serviceimports/status]
    verbs: [patch]
  - apiGroups: [multicluster.x-k8s.io]
    resources: [serviceimports/finalizers]
    verbs: [update]
  - apiGroups: [""]
    resources: [services]
    verbs: [create, patch, delete]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [create, patch, delete]
  # The cluster's policies, and whether their definitions still stand when some are gone.
  - apiGroups: [policy.hanse.dev]
    resources: {{ include "hanse.policies" (dict "root" $ "behind" "") }}
    verbs: [list, watch]
  - apiGroups: [policy.hanse.dev]
    resources: {{ include "hanse.policies" (dict "root" $ "behind" "/status") }}
    verbs: [patch]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: {{ include "hanse.policies" (dict "root" $ "behind" ".policy.hanse.dev") }}
    verbs: [get]
  # Gateway API's routes for the mesh.
  - apiGroups: [gateway.networking.k8s.io]
    resources: [httproutes, grpcroutes, tcproutes, referencegrants]
    verbs: [list, watch]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [httproutes/status, grpcroutes/status, tcproutes/status]
    verbs: [patch]
  {{- if include "hanse.ingress" . }}
  # Gateways, with their parameters and CA certificates.
  - apiGroups: [gateway.networking.k8s.io]
    resources: [gatewayclasses, gateways, listenersets, tlsroutes, backendtlspolicies]
    verbs: [list, watch]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [gatewayclasses/status, gateways/status, listenersets/status, tlsroutes/status, backendtlspolicies/status]
    verbs: [patch]
  - apiGroups: [networking.k8s.io]
    resources: [ingressclasses, ingresses]
    verbs: [list, watch]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [list, watch]
  {{- end }}
  # Warnings at imports and exports that somebody else changes, and at Ingresses.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
  # Who a proxy is, and whom this cluster's workloads may believe.
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
  - apiGroups: [certificates.k8s.io]
    resources: [clustertrustbundles]
    verbs: [get, list, create, patch, delete]
  # The roots that a pod with a proxy of its own starts from are in its namespace. To create cannot be limited to names.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [hanse-roots]
    verbs: [list, patch]
  {{- if include "hanse.injects" . }}
  # The room that a namespace has for sidecars.
  - apiGroups: [""]
    resources: [limitranges, resourcequotas]
    verbs: [list]
  # The Pod Security level of a new pod's namespace, and the webhook's caBundle.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [hanse-webhook]
    verbs: [get, patch]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: hanse-agent
  labels:
    {{- include "hanse.labels" $c | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: hanse-agent}
subjects:
  - {kind: ServiceAccount, name: agent, namespace: {{ .Release.Namespace }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "hanse.meta" $c | nindent 2 }}
rules:
  # Its own identity and what it must not forget. To create cannot be limited to names; to list other Secrets is not allowed.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames:
      - hanse-agent-identity
      {{- range until 16 }}
      - hanse-agent-cache-{{ . }}
      {{- end }}
    verbs: [get, update]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [hanse-roots, hanse-bundles]
    verbs: [get, patch]
  {{- if include "hanse.injects" . }}
  # The webhook's certificate, and the agent's address for pods without the cluster's DNS.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [hanse-webhook]
    verbs: [get]
  - apiGroups: [""]
    resources: [services]
    resourceNames: [hanse-agent]
    verbs: [get]
  {{- end }}
  # The addresses of GlobalNames, for external-dns.
  - apiGroups: [externaldns.k8s.io]
    resources: [dnsendpoints]
    verbs: [list, create, patch, delete]
  {{- if (.Values.agent.upstream).certManagerIssuer }}
  # The certificate of the cluster's CA.
  - apiGroups: [cert-manager.io]
    resources: [certificaterequests]
    verbs: [get, list, create, delete]
  {{- end }}
  # One agent writes at a time.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [hanse-agent]
    verbs: [get, update]
  # Its own pod says what is wrong, also when the ClusterRole is what is gone.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "hanse.meta" $c | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: hanse-agent}
subjects:
  - {kind: ServiceAccount, name: agent, namespace: {{ .Release.Namespace }}}
{{- with .Values.egress.namespaces }}
---
# Whose calls go through the egress of a namespace of its own: the agent sees the pods there, also without agent.watchPods.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: hanse-callers
  labels:
    {{- include "hanse.labels" $c | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
{{- range . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: hanse-callers
  namespace: {{ . }}
  labels:
    {{- include "hanse.labels" $c | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: hanse-callers}
subjects:
  - {kind: ServiceAccount, name: agent, namespace: {{ $.Release.Namespace }}}
{{- end }}
{{- end }}
{{- end }}
