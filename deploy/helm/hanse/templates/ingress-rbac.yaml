{{- if include "hanse.ingress" . }}
{{- $c := dict "root" $ "component" "ingress-controller" -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: hanse-ingress-controller
  labels:
    {{- include "hanse.labels" $c | nindent 4 }}
rules:
  - apiGroups: [gateway.networking.k8s.io]
    resources: [gatewayclasses, gateways, listenersets, referencegrants]
    verbs: [list, watch]
  - apiGroups: [networking.k8s.io]
    resources: [ingressclasses, ingresses]
    verbs: [list, watch]
  # RBAC cannot limit this to the Secrets that it requests: those of type kubernetes.io/tls, and each auth-secret.
  - apiGroups: [""]
    resources: [namespaces, configmaps, secrets]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [services, serviceaccounts]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch, create, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: hanse-ingress-controller
  labels:
    {{- include "hanse.labels" $c | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: hanse-ingress-controller}
subjects:
  - {kind: ServiceAccount, name: ingress-controller, namespace: {{ .Release.Namespace }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "hanse.meta" $c | nindent 2 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [hanse-ingress-controller]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "hanse.meta" $c | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: hanse-ingress-controller}
subjects:
  - {kind: ServiceAccount, name: ingress-controller, namespace: {{ .Release.Namespace }}}
{{- end }}
