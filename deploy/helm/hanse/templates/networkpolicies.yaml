{{- if .Values.networkPolicy.enabled }}
{{- range $component := list "agent" "gateway" "egress" "dns" "name-server" "ingress-controller" "server" }}
{{- if dig (trimSuffix "-controller" $component | replace "name-server" "nameServer") "enabled" false $.Values.AsMap }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "hanse.meta" (dict "root" $ "component" $component) | nindent 2 }}
spec:
  podSelector:
    matchExpressions:
      - {key: app.kubernetes.io/name, operator: In, values: [hanse]}
      - {key: app.kubernetes.io/component, operator: In, values: [{{ $component }}, namespace-{{ $component }}]}
  policyTypes: [Ingress]
  ingress:
    - ports:
        {{- include "hanse.ports" (dict "root" $ "component" $component) | trim | nindent 8 }}
{{- end }}
{{- end }}
---
# Hanse's pods call the API server, the cluster's DNS, federation nodes, other clusters' gateways, and whatever is exported here.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "hanse.meta" (dict "root" $ "component" "agent" "name" "hanse-outgoing") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: hanse}
  policyTypes: [Egress]
  egress:
    - {}
{{- if and .Values.agent.enabled (ne (include "hanse.capture" .) "init") }}
{{- $c := dict "root" $ "component" "capture" }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: hanse-capture
  namespace: hanse-capture
  labels:
    {{- include "hanse.labels" $c | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "hanse.selector" $c | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        {{- include "hanse.ports" $c | trim | nindent 8 }}
  # No selector matches the API server.
  egress:
    - {}
{{- end }}
{{- range .Values.networkPolicy.namespaces }}
---
# The users' side: their pods call through Hanse's, and are called by them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: hanse
  namespace: {{ . | quote }}
  labels:
    {{- include "hanse.labels" (dict "root" $ "component" "agent") | nindent 4 }}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
  ingress:
    - from: &hanse
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ $.Release.Namespace }}}
          podSelector:
            matchLabels: {app.kubernetes.io/name: hanse}
  egress:
    - to: *hanse
    {{- if $.Values.agent.hostNetwork }}
    # No selector matches an agent in the host's network.
    - ports:
        {{- range $.Files.Get "flows.yaml" | fromYamlArray }}
        {{- if and (eq .to "agent") (has "pods with sidecars" .from) }}
        {{- toYaml .ports | nindent 8 }}
        {{- end }}
        {{- end }}
    {{- end }}
---
# The agent adds the egress rules, with the addresses of other clusters' gateways. An upgrade keeps them, because the
# chart leaves that field out.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: hanse-remote-gateways
  namespace: {{ . | quote }}
  labels:
    {{- include "hanse.labels" (dict "root" $ "component" "agent") | nindent 4 }}
spec:
  podSelector: {}
  policyTypes: [Egress]
{{- end }}
{{- end }}
