{{- include "hanse.check" . }}
{{- if .Values.gateway.enabled }}
{{- $c := dict "root" $ "component" "gateway" -}}
{{- $service := .Values.gateway.service -}}
{{- $args := "- --gateway\n- --gateway-listen=[::]:7722" -}}
{{- if .Values.gateway.relay }}
  {{- $args = printf "%s\n- --relay" $args }}
{{- end }}
{{- with .Values.gateway.relayVia }}
  {{- $args = printf "%s\n- --relay-via=%s" $args (join "," .) }}
  {{- $service = merge (dict "type" "ClusterIP") $service }}
{{- end -}}
{{ include "hanse.account" $c }}
---
{{ include "hanse.proxy" (merge (dict
  "args" $args
  "ports" "- {name: gateway, containerPort: 7722, protocol: TCP}") $c) }}
---
{{ include "hanse.disruption" $c }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "hanse.meta" $c | nindent 2 }}
  {{- with $service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.type }}
  {{- if ne $service.type "ClusterIP" }}
  externalTrafficPolicy: {{ $service.externalTrafficPolicy }}
  {{- end }}
  {{- if eq $service.type "LoadBalancer" }}
  {{- with $service.loadBalancerClass }}
  loadBalancerClass: {{ . }}
  {{- end }}
  {{- with $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  ipFamilyPolicy: {{ $service.ipFamilyPolicy }}
  selector:
    {{- include "hanse.selector" $c | nindent 4 }}
  ports:
    - name: gateway
      port: {{ $service.port }}
      targetPort: gateway
      protocol: TCP
      appProtocol: tls
      {{- if and $service.nodePort (ne $service.type "ClusterIP") }}
      nodePort: {{ $service.nodePort }}
      {{- end }}
{{- end }}
