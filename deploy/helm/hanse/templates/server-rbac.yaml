{{- if and .Values.server.enabled .Values.server.founder }}
{{- $c := dict "root" $ "component" "server" -}}
# The first node records outside its volume that its seed is used.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "hanse.meta" $c | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [hanse-founded]
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "hanse.meta" $c | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: hanse-server}
subjects:
  - {kind: ServiceAccount, name: server, namespace: {{ .Release.Namespace }}}
{{- end }}
