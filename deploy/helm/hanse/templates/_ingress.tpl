{{/* hanse.ingress: not empty if Gateways are served. Takes the root. The values of an older release lack "ingress". */}}
{{- define "hanse.ingress" -}}
{{- if dig "ingress" "enabled" false .Values.AsMap }}true{{ end }}
{{- end }}

{{/* hanse.ingressPod: the pod template of all Gateways, to which the controller adds what differs between them. Takes the root. */}}
{{- define "hanse.ingressPod" -}}
{{- $c := dict "root" . "component" "ingress" "values" .Values.ingress.proxy "image" .Values.proxyImage
  "annotations" (dict "cluster-autoscaler.kubernetes.io/safe-to-evict" "true")
  "sysctls" (list (dict "name" "net.ipv4.ip_unprivileged_port_start" "value" "0")) -}}
metadata:
  {{- include "hanse.podMeta" $c | nindent 2 }}
spec:
  {{- include "hanse.pod" $c | nindent 2 }}
  containers:
    - {{ include "hanse.container" $c | nindent 6 | trim }}
      args:
        - proxy
        - --address=$(POD_IP)
        - --service-account-token=/var/run/hanse/identity/token
        - --site-roots=/var/run/hanse/identity/roots.pem
        - --ingress-controller=hanse-ingress-controller.{{ .Release.Namespace }}.svc:7730
        - --tls-dir=/var/run/hanse/tls
        - --health-listen=[$(POD_IP)]:7720
        {{- include "hanse.outputArgs" $c | nindent 8 }}
        {{- include "hanse.extraArgs" $c | nindent 8 }}
      env:
        {{- include "hanse.podEnv" $c | nindent 8 }}
      ports:
        - {name: health, containerPort: 7720, protocol: TCP}
      volumeMounts:
        - {name: data, mountPath: /var/lib/hanse}
        - {name: tls, mountPath: /var/run/hanse/tls}
        - {name: identity, mountPath: /var/run/hanse/identity, readOnly: true}
  volumes:
    # In memory too, because the pod's own key can fetch the Gateway's.
    - name: data
      emptyDir: {medium: Memory}
    - name: tls
      emptyDir: {medium: Memory}
    {{- include "hanse.identityVolume" $c | nindent 4 }}
{{- end }}
