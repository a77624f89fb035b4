{{- if and (include "hanse.ingress" .) .Values.ingress.guard (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- $c := dict "root" $ "component" "ingress-controller" -}}
# With RBAC alone, the controller's token could run any image as any service account.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: hanse-ingress-controller
  labels:
    {{- include "hanse.labels" $c | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: ["", apps, policy]
        apiVersions: [v1]
        resources: [services, serviceaccounts, deployments, poddisruptionbudgets]
        operations: [CREATE, UPDATE, DELETE]
  matchConditions:
    - name: controller
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:ingress-controller'
  variables:
    - name: written
      expression: "request.operation == 'DELETE' ? '' : request.resource.resource"
    - name: pods
      expression: "variables.written == 'deployments' ? [dyn(object).spec.template.spec] : []"
  validations:
    - expression: >-
        request.name.matches('-hanse(-[0-9a-f]{16})?$') && [dyn(object), dyn(oldObject)].all(o, o == null ||
        o.metadata.?ownerReferences.orValue([]).exists(r, r.kind == 'Gateway' && r.apiVersion.startsWith('gateway.networking.k8s.io/')))
      message: the ingress controller may write only objects that are named after a Gateway and owned by one
    - expression: >-
        variables.written in ['', 'serviceaccounts'] ||
        (variables.written == 'services' ? dyn(object).spec.selector : dyn(object).spec.selector.matchLabels)[?'hanse.dev/ingress'].orValue('') == request.name
      message: the ingress controller may select only a Gateway's pods
    - expression: >-
        variables.written != 'services' || dyn(object).spec.type != 'ExternalName' &&
        dyn(object).spec.?externalIPs.orValue([]).all(ip, oldObject != null && ip in dyn(oldObject).spec.?externalIPs.orValue([]))
      message: the ingress controller may not set externalIPs or externalName
    - expression: >-
        variables.pods.all(p, p.?serviceAccountName.orValue('') == request.name && !has(p.initContainers) && p.containers.all(c,
        c.image == '{{ include "hanse.image" (dict "root" . "image" .Values.proxyImage) }}' && !has(c.command) && !has(c.lifecycle) && c.args[0] == 'proxy'))
      message: the ingress controller may run only Hanse's proxy, as the Gateway's service account
    - expression: >-
        variables.pods.all(p, !p.?hostNetwork.orValue(false) && !p.?hostPID.orValue(false) && !p.?hostIPC.orValue(false) &&
        p.volumes.all(v, has(v.emptyDir) || has(v.projected) && v.projected.sources.all(s, !has(s.secret))) &&
        p.containers.all(c, c.securityContext.runAsNonRoot && !c.securityContext.allowPrivilegeEscalation && !has(c.securityContext.capabilities.add) &&
        c.?ports.orValue([]).all(port, !has(port.hostPort))))
      message: the ingress controller may not give pods privileges, host access or other volumes
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: hanse-ingress-controller
  labels:
    {{- include "hanse.labels" $c | nindent 4 }}
spec:
  policyName: hanse-ingress-controller
  validationActions: [Deny]
{{- end }}
