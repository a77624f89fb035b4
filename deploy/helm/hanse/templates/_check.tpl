{{/* hanse.check: what the schema cannot say in words that help. */}}
{{- define "hanse.check" -}}
{{- $v := .Values -}}
{{- if ne .Release.Namespace "hanse-system" }}
  {{- fail "hanse must be installed into the namespace hanse-system, because its name is part of the identities of gateways and egress: use --namespace hanse-system --create-namespace" }}
{{- end }}
{{- if and $v.agent.enabled (not $v.cluster) }}
  {{- fail "cluster is not set: specify this cluster's name in the federation, for example --set cluster=eu-1" }}
{{- end }}
{{- if and (or $v.agent.enabled $v.server.enabled) (not $v.region) }}
  {{- fail "region is not set: specify this cluster's region, for example --set region=eu" }}
{{- end }}
{{- if and $v.server.enabled $v.server.addresses }}
  {{- if not $v.cluster }}
    {{- fail "cluster is not set: with server.addresses, nodes are named after it, for example --set cluster=eu" }}
  {{- end }}
  {{- if lt (len $v.server.addresses) (int $v.server.replicas) }}
    {{- fail "server.addresses must have an address for each of server.replicas" }}
  {{- end }}
{{- end }}
{{- if ($v.nameServer).enabled }}
  {{- if not (and $v.nameServer.zone $v.nameServer.hostnames $v.agent.enabled) }}
    {{- fail "nameServer needs the agent, and values such as zone=global.example.org and hostnames=[ns1.example.org, ns2.example.org]" }}
  {{- end }}
  {{- range $v.nameServer.hostnames }}
    {{- if hasSuffix (printf ".%s" (trimSuffix "." $v.nameServer.zone)) (printf ".%s" (trimSuffix "." .)) }}
      {{- fail (printf "nameServer.hostnames: %s must be outside the zone, which holds only GlobalNames" .) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if and $v.agent.hostNetwork (include "hanse.injects" .) (eq (include "hanse.webhookPort" .) "10250") }}
  {{- fail "with agent.hostNetwork, injection.port cannot be the kubelet's port 10250: set it to 7712, for example" }}
{{- end }}
{{- if and ($v.server.snapshots).claimName (not ($v.server.snapshots).enabled) }}
  {{- fail "server.snapshots.claimName has no effect without server.snapshots.enabled=true" }}
{{- end }}
{{- if and $v.gateway.relay $v.gateway.relayVia }}
  {{- fail "gateway.relay cannot be combined with gateway.relayVia: a relay needs an inbound address" }}
{{- end }}
{{- if and (or $v.gateway.enabled $v.egress.enabled) (not $v.agent.enabled) }}
  {{- fail "gateway and egress are configured by the agent: set agent.enabled=true, or gateway.enabled=false and egress.enabled=false" }}
{{- end }}
{{- end }}
