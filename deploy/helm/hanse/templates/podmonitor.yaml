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
{{- end }}
