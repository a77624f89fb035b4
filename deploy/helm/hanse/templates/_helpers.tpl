{{/* hanse.selector: what never changes of a component's labels. Takes (dict "root" $ "component" NAME), as most of these do; "of" is the
  namespace that it is there for, if it is for one. "values" replaces the values under the component's name. */}}
{{- define "hanse.selector" -}}
app.kubernetes.io/name: hanse
{{- if .of }}
app.kubernetes.io/component: namespace-{{ .component }}
hanse.dev/namespace: {{ .of | quote }}
{{- else }}
app.kubernetes.io/component: {{ .component }}
{{- end }}
{{- end }}

{{- define "hanse.labels" -}}
{{ include "hanse.selector" . }}
app.kubernetes.io/part-of: hanse
app.kubernetes.io/instance: {{ .root.Release.Name }}
app.kubernetes.io/version: {{ .root.Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .root.Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .root.Chart.Name .root.Chart.Version }}
{{- end }}

{{/* hanse.whose: the component, with the namespace that it is for. */}}
{{- define "hanse.whose" -}}
{{ .component }}{{ with .of }}-{{ . }}{{ end }}
{{- end }}

{{/* hanse.meta: name, namespace and labels of an object of a component. */}}
{{- define "hanse.meta" -}}
name: {{ .name | default (printf "hanse-%s" (include "hanse.whose" .)) }}
namespace: {{ .root.Release.Namespace }}
labels:
  {{- include "hanse.labels" . | nindent 2 }}
{{- end }}

{{/* hanse.targetLabels: what the dashboards choose by, as relabelings of the Prometheus Operator. Takes the root. */}}
{{- define "hanse.targetLabels" -}}
{{- with .Values.cluster }}
- {targetLabel: hanse_cluster, replacement: {{ . | quote }}}
{{- end }}
{{- with .Values.region }}
- {targetLabel: hanse_region, replacement: {{ . | quote }}}
{{- end }}
{{- end }}

{{/* hanse.image: takes (dict "root" $ "image" IMAGE). */}}
{{- define "hanse.image" -}}
{{- $repository := .image.repository | default .root.Values.image.repository -}}
{{- $digest := .image.digest -}}
{{- $tag := .image.tag | default .root.Values.image.tag | default .root.Chart.AppVersion -}}
{{- if $digest }}{{ printf "%s@%s" $repository $digest }}{{ else }}{{ printf "%s:%s" $repository $tag }}{{ end }}
{{- end }}

{{/* hanse.podMeta: labels and annotations of a component's pods. A new version of the chart alone starts none anew. */}}
{{- define "hanse.podMeta" -}}
{{- $v := .values | default (index .root.Values .component) -}}
labels:
  {{- include "hanse.selector" . | nindent 2 }}
  {{- with $v.podLabels }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with merge (dict) ($v.podAnnotations | default dict) (.annotations | default dict) }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* hanse.pod: what all pods have in common. "api" is whether the component talks to the API server; "sysctls" are the pod's. */}}
{{- define "hanse.pod" -}}
{{- $v := .values | default (index .root.Values .component) -}}
serviceAccountName: {{ include "hanse.whose" . }}
automountServiceAccountToken: {{ .api | default false }}
# Variables such as HANSE_AGENT_PORT, which Kubernetes would make from the Services, would be taken for flags.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- range $name, $id := .root.Values.podSecurityContext }}
  {{- if $id }}
  {{ $name }}: {{ int64 $id }}
  {{- end }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
  {{- with .sysctls }}
  sysctls:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- with .root.Values.imagePullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $v.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
nodeSelector:
  {{- toYaml (merge (dict) ($v.nodeSelector | default dict) (dict "kubernetes.io/os" "linux")) | nindent 2 }}
{{- with $v.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- $affinity := deepCopy ($v.affinity | default dict) }}
{{- $ownSpread := or (kindIs "slice" $v.topologySpreadConstraints) (hasKey $affinity "podAntiAffinity") }}
{{- if and (not $ownSpread) (semverCompare ">=1.31.0-0" .root.Capabilities.KubeVersion.Version) }}
{{- $_ := set $affinity "podAntiAffinity" (include "hanse.antiAffinity" . | fromYaml) }}
{{- end }}
{{- with $affinity }}
affinity:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- if kindIs "slice" $v.topologySpreadConstraints }}
{{- with $v.topologySpreadConstraints }}
topologySpreadConstraints:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- else }}
topologySpreadConstraints:
  {{- $selector := include "hanse.selector" . }}
  {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
  - maxSkew: 1
    topologyKey: {{ . }}
    whenUnsatisfiable: ScheduleAnyway
    {{- /* If the pods that a rollout replaces counted, all new ones could end up on one node. */}}
    matchLabelKeys: [pod-template-hash]
    labelSelector:
      matchLabels:
        {{- $selector | nindent 8 }}
  {{- end }}
{{- end }}
{{- end }}

{{/* hanse.container: what all containers have in common. "image" as for hanse.image. */}}
{{- define "hanse.container" -}}
name: {{ .component }}
image: {{ include "hanse.image" . }}
imagePullPolicy: {{ .root.Values.image.pullPolicy }}
# Who asks why a pod does not run is told the last lines of its log.
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  privileged: false
  readOnlyRootFilesystem: true
  runAsNonRoot: true
  capabilities:
    drop: [ALL]
resources:
  {{- toYaml (.values | default (index .root.Values .component)).resources | nindent 2 }}
# The health port is bound to the pod's address: the kubelet asks there, and every other port of the loopback stays the process's own.
startupProbe:
  httpGet: {path: /healthz, port: health}
  periodSeconds: 2
  failureThreshold: 60
livenessProbe:
  httpGet: {path: /healthz, port: health}
  periodSeconds: 20
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  httpGet: {path: /readyz, port: health}
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 3
{{- end }}

{{/* hanse.podEnv: what a pod is told of itself; flags refer to it as $(POD_IP). */}}
{{- define "hanse.podEnv" -}}
- name: POD_NAME
  valueFrom:
    fieldRef: {fieldPath: metadata.name}
- name: POD_NAMESPACE
  valueFrom:
    fieldRef: {fieldPath: metadata.namespace}
- name: POD_IP
  valueFrom:
    fieldRef: {fieldPath: status.podIP}
{{- with (.values | default (index .root.Values .component)).env }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* hanse.replicas: a Deployment's number of pods; nothing if an autoscaler decides. */}}
{{- define "hanse.replicas" -}}
{{- with (.values | default (index .root.Values .component)).replicas }}
replicas: {{ . }}
{{- end }}
{{- end }}

{{/* hanse.extraArgs: the operator's own flags. */}}
{{- define "hanse.extraArgs" -}}
{{- range (.values | default (index .root.Values .component)).extraArgs }}
- {{ . | quote }}
{{- end }}
{{- end }}

{{/* hanse.rollout: a new pod is ready before an old one goes. */}}
{{- define "hanse.rollout" -}}
type: RollingUpdate
rollingUpdate:
  maxUnavailable: 0
  maxSurge: 1
{{- end }}

{{/* hanse.disruption: a PodDisruptionBudget that lets one pod go at a time. */}}
{{- define "hanse.disruption" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "hanse.meta" . | nindent 2 }}
spec:
  maxUnavailable: 1
  # A pod that is not ready protects nobody: it must not keep a node from being emptied.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "hanse.selector" . | nindent 6 }}
{{- end }}

{{/* hanse.account: a ServiceAccount, which has no token mounted unless a pod asks for one. */}}
{{- define "hanse.account" -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "hanse.meta" (merge (dict "name" (include "hanse.whose" .)) .) | nindent 2 }}
automountServiceAccountToken: false
{{- end }}

{{/* hanse.policies: the resources of Hanse's own API group, as a list in JSON. Takes (dict "root" $ "behind" SUFFIX); each has the suffix, such as
  "/status". */}}
{{- define "hanse.policies" -}}
{{- $all := list -}}
{{- range $file, $_ := .root.Files.Glob "crds/policy.hanse.dev_*.yaml" -}}
{{- $all = append $all (printf "%s%s" ($file | base | trimPrefix "policy.hanse.dev_" | trimSuffix ".yaml") $.behind) -}}
{{- end -}}
{{- toJson $all -}}
{{- end }}

{{/* hanse.ports: the ports of all flows to a component, as in a NetworkPolicy. The kubelet's probes need no rule. */}}
{{- define "hanse.ports" -}}
{{- range .root.Files.Get "flows.yaml" | fromYamlArray }}
{{- if and (eq .to $.component) .webhook }}
- {port: {{ include "hanse.webhookPort" $.root }}, protocol: TCP}
{{- else if eq .to $.component }}
{{ toYaml .ports }}
{{- end }}
{{- end }}
{{- end }}

{{/* hanse.antiAffinity: a preference for nodes without another pod of the same revision. The default topology spread
  constraints do not suffice, because the scheduler skips both of them on nodes without a zone label. */}}
{{- define "hanse.antiAffinity" -}}
preferredDuringSchedulingIgnoredDuringExecution:
  - weight: 100
    podAffinityTerm:
      topologyKey: kubernetes.io/hostname
      matchLabelKeys: [pod-template-hash]
      labelSelector:
        matchLabels:
          {{- include "hanse.selector" . | nindent 10 }}
{{- end }}
