{{- if include "hanse.ingress" . }}
{{- if not (and .Values.agent.enabled .Values.ingress.controller .Values.ingress.proxy) }}
  {{- fail "ingress requires agent.enabled=true and this chart's default values: use --reset-then-reuse-values instead of --reuse-values" }}
{{- end }}
{{- $c := dict "root" $ "component" "ingress-controller" "values" .Values.ingress.controller "api" true "image" .Values.image
  "annotations" (dict "cluster-autoscaler.kubernetes.io/safe-to-evict" "true") -}}
{{ include "hanse.account" $c }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "hanse.meta" $c | nindent 2 }}
spec:
  {{- include "hanse.replicas" $c | nindent 2 }}
  strategy:
    {{- include "hanse.rollout" $c | nindent 4 }}
  selector:
    matchLabels:
      {{- include "hanse.selector" $c | nindent 6 }}
  template:
    metadata:
      {{- include "hanse.podMeta" $c | nindent 6 }}
    spec:
      {{- include "hanse.pod" $c | nindent 6 }}
      containers:
        - {{ include "hanse.container" $c | nindent 10 | trim }}
          args:
            - ingress-controller
            - --pod=$(POD_NAME)
            - --health-listen=[$(POD_IP)]:7731
            - --log-level={{ .Values.logLevel }}
            - --log-format=json
            {{- include "hanse.extraArgs" $c | nindent 12 }}
          env:
            {{- include "hanse.podEnv" $c | nindent 12 }}
            - name: HANSE_POD_TEMPLATE
              value: {{ include "hanse.ingressPod" . | fromYaml | toJson | replace "$" "$$" | quote }}
          ports:
            - {name: keys, containerPort: 7730, protocol: TCP}
            - {name: health, containerPort: 7731, protocol: TCP}
          volumeMounts:
            - {name: data, mountPath: /var/lib/hanse}
            - {name: identity, mountPath: /var/run/hanse/identity, readOnly: true}
      volumes:
        - name: data
          emptyDir: {medium: Memory}
        {{- include "hanse.identityVolume" $c | nindent 8 }}
---
{{ include "hanse.disruption" $c }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "hanse.meta" $c | nindent 2 }}
spec:
  ipFamilyPolicy: PreferDualStack
  selector:
    {{- include "hanse.selector" $c | nindent 4 }}
  ports:
    - {name: keys, port: 7730, targetPort: keys, protocol: TCP}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "hanse.meta" (merge (dict "name" "hanse-ingress") $c) | nindent 2 }}
{{- with .Values.ingress.parameters }}
data:
  {{- range $key, $value := . }}
  {{ $key }}: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
  {{- end }}
{{- end }}
{{- if .Capabilities.APIVersions.Has "gateway.networking.k8s.io/v1/GatewayClass" }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata:
  name: hanse
  labels:
    {{- include "hanse.labels" $c | nindent 4 }}
spec:
  controllerName: hanse.dev/ingress
  parametersRef: {group: "", kind: ConfigMap, namespace: {{ .Release.Namespace }}, name: hanse-ingress}
{{- end }}
{{- end }}
