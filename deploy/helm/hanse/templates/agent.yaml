{{- if .Values.agent.enabled }}
{{- $upstream := .Values.agent.upstream | default dict }}
{{- $vault := $upstream.vault | default dict }}
{{- if and $vault.address $upstream.certManagerIssuer }}
{{- fail "agent.upstream: set either vault.address or certManagerIssuer" }}
{{- end }}
{{- if or (and $vault.role $vault.tokenSecret) (ne (empty $vault.address) (empty (or $vault.role $vault.tokenSecret))) }}
{{- fail "agent.upstream.vault: set address, and either role or tokenSecret" }}
{{- end }}
{{- $c := dict "root" $ "component" "agent" "api" true "image" .Values.image -}}
{{ include "hanse.account" $c }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "hanse.meta" $c | nindent 2 }}
spec:
  # One of them works: the holder of the Lease hanse-agent. The others stand by.
  replicas: {{ .Values.agent.replicas }}
  strategy:
    {{- if .Values.agent.hostNetwork }}
    # A new pod may have to wait for the host ports of an old one.
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 1, maxSurge: 1}
    {{- else }}
    {{- include "hanse.rollout" . | nindent 4 }}
    {{- end }}
  selector:
    matchLabels:
      {{- include "hanse.selector" $c | nindent 6 }}
  template:
    metadata:
      {{- include "hanse.podMeta" (merge (dict "annotations" (dict "cluster-autoscaler.kubernetes.io/safe-to-evict" "true")) $c) | nindent 6 }}
    spec:
      {{- include "hanse.pod" $c | nindent 6 }}
      {{- if .Values.agent.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      terminationGracePeriodSeconds: 15
      containers:
        - {{ include "hanse.container" $c | nindent 10 | trim }}
          args:
            - agent
            - --kubernetes
            - --cluster={{ .Values.cluster }}
            - --region={{ .Values.region }}
            {{- range .Values.agent.servers }}
            - --server={{ . }}
            {{- end }}
            {{- range .Values.egress.namespaces }}
            - --egress-namespace={{ . }}
            {{- end }}
            {{- if eq (toString .Values.agent.watchPods) "false" }}
            - --watch-pods=false
            {{- end }}
            {{- if eq (toString .Values.inbound) "dedicated" }}
            - --inbound=dedicated
            {{- end }}
            {{- if dig "injection" "allowSocketLB" false .Values.AsMap }}
            - --allow-socket-lb
            {{- end }}
            {{- if include "hanse.ingress" . }}
            - --ingress
            {{- end }}
            {{- range $flag, $value := dict "upstream-ttl" $upstream.ttl "cert-manager-issuer" $upstream.certManagerIssuer "vault-address" $vault.address "vault-path" $vault.path "vault-namespace" $vault.namespace "vault-role" $vault.role "vault-auth-mount" $vault.authMount }}
            {{- if $value }}
            - {{ printf "--%s=%s" $flag $value | quote }}
            {{- end }}
            {{- end }}
            {{- if $vault.address }}
            - --vault-token-file=/var/run/hanse/vault/token
            {{- if $vault.caConfigMap }}
            - --vault-ca-file=/var/run/hanse/vault/ca.crt
            {{- end }}
            {{- end }}
            - --token-file=/var/run/hanse/join/token
            - --listen=:7710
            - --advertise=hanse-agent.{{ .Release.Namespace }}.svc:7710
            - --health-listen=[$(POD_IP)]:7711
            - --log-level={{ .Values.logLevel }}
            - --log-format=json
            {{- include "hanse.extraArgs" $c | nindent 12 }}
          env:
            {{- include "hanse.podEnv" $c | nindent 12 }}
            - name: POD_IPS
              valueFrom:
                fieldRef: {fieldPath: status.podIPs}
            - name: POD_UID
              valueFrom:
                fieldRef: {fieldPath: metadata.uid}
            {{- if eq .Release.Service "Helm" }}
            - {name: MANAGED_BY, value: Helm}
            {{- end }}
            {{- if include "hanse.injects" . }}
            # An older image ignores a variable, but would fail with a flag.
            - name: HANSE_INJECTION
              value: {{ include "hanse.injection" . | replace "$" "$$" | quote }}
            {{- if ne (include "hanse.webhookPort" .) "7712" }}
            - name: HANSE_WEBHOOK_LISTEN
              value: ":{{ include "hanse.webhookPort" . }}"
            {{- end }}
            {{- end }}
          ports:
            - {name: proxies, containerPort: 7710, protocol: TCP}
            - {name: health, containerPort: 7711, protocol: TCP}
            {{- if include "hanse.injects" . }}
            - {name: webhook, containerPort: {{ include "hanse.webhookPort" . }}, protocol: TCP}
            {{- end }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/hanse}
            - {name: join, mountPath: /var/run/hanse/join, readOnly: true}
            {{- if $vault.address }}
            - {name: vault, mountPath: /var/run/hanse/vault, readOnly: true}
            {{- end }}
      volumes:
        {{- if $vault.address }}
        # Optional, because the agent must start without Vault.
        - name: vault
          projected:
            defaultMode: 0440
            sources:
              {{- if $vault.role }}
              - serviceAccountToken: {path: token, audience: vault, expirationSeconds: 600}
              {{- else }}
              - secret: {name: {{ quote $vault.tokenSecret }}, optional: true, items: [{key: token, path: token}]}
              {{- end }}
              {{- with $vault.caConfigMap }}
              - configMap: {name: {{ quote . }}, optional: true, items: [{key: ca.crt, path: ca.crt}]}
              {{- end }}
        {{- end }}
        # What must outlive the pod is in Secrets.
        - name: data
          emptyDir: {}
        # Needed until the agent has joined; the Secret may be deleted then.
        - name: join
          secret: {secretName: hanse-join, optional: true, defaultMode: 0440}
---
{{ include "hanse.disruption" $c }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "hanse.meta" $c | nindent 2 }}
spec:
  # It selects no pods: the agent that works writes its own address into the Service's EndpointSlices.
  ipFamilyPolicy: PreferDualStack
  ports:
    - {name: proxies, port: 7710, protocol: TCP, appProtocol: tls}
{{- with .Values.agent.joinToken }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "hanse.meta" (merge (dict "name" "hanse-join") $c) | nindent 2 }}
type: Opaque
stringData:
  token: {{ . | quote }}
{{- end }}
{{- end }}
