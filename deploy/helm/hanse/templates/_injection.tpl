{{/* hanse.injects: not empty if the agents serve the webhook. Takes the root. The values of an older release, which helm upgrade --reuse-values keeps,
  lack "injection". */}}
{{- define "hanse.injects" -}}
{{- if and .Values.agent.enabled (dig "injection" "enabled" true .Values.AsMap) }}true{{ end }}
{{- end }}

{{/* hanse.webhookPort: the agents' port for the webhook. Takes the root. */}}
{{- define "hanse.webhookPort" -}}
{{ dig "injection" "port" 7712 .Values.AsMap | int }}
{{- end }}

{{/* hanse.capture: who writes the nftables rules of pods. Takes the root. */}}
{{- define "hanse.capture" -}}
{{ dig "injection" "capture" "init" .Values.AsMap }}
{{- end }}

{{/* hanse.injection: the settings of all sidecars, as JSON. Takes the root. */}}
{{- define "hanse.injection" -}}
{{- $v := .Values -}}
{{- $args := list (printf "--log-level=%s" $v.logLevel) "--log-format=json" -}}
{{- if and (hasKey $v "accessLog") (ne $v.accessLog "-") }}
  {{- $args = append $args (printf "--access-log=%s" $v.accessLog) }}
{{- end }}
{{- with $v.traces }}
  {{- $args = append $args (printf "--traces=%s" .) }}
{{- end }}
{{- $settings := dict "image" (include "hanse.image" (dict "root" . "image" $v.proxyImage)) "pullPolicy" $v.image.pullPolicy "capture" (include "hanse.capture" .)
  "resources" (dig "injection" "resources" dict $v.AsMap) "args" (concat $args (dig "injection" "extraArgs" list $v.AsMap)) -}}
{{- with dig "podSecurityContext" "runAsUser" nil $v.AsMap }}
  {{- $_ := set $settings "user" (int64 .) }}
{{- end }}
{{- toJson $settings }}
{{- end }}
