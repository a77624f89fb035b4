{{- $m := .Values.podMonitor }}
{{- if and $m.enabled (or $m.force (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1/PodMonitor")) }}
{{- $c := dict "root" $ "component" "metrics" "name" "hanse" -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "hanse.meta" $c | nindent 2 }}
    {{- with $m.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- if include "hanse.ingress" . }}
  # A Gateway's pods run in its namespace.
  namespaceSelector: {any: true}
  {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: hanse
  podMetricsEndpoints:
    - port: health
      interval: {{ $m.interval }}
      relabelings:
        {{- include "hanse.targetLabels" . | nindent 8 }}
{{- if and .Values.agent.enabled (dig "sidecars" true $m) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "hanse.meta" (merge (dict "name" "hanse-sidecars") $c) | nindent 2 }}
    {{- with $m.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  namespaceSelector: {any: true}
  selector:
    matchExpressions:
      - {key: hanse.dev/sidecar, operator: Exists}
  podMetricsEndpoints:
    - port: hanse-health
      interval: {{ $m.interval }}
      relabelings:
        {{- include "hanse.targetLabels" . | nindent 8 }}
{{- end }}
{{- end }}
