# Argo CD health checks for Hanse's policy objects and for ServiceExports, as a patch of the ConfigMap argocd-cm:
#   kubectl patch configmap argocd-cm --namespace argocd --patch-file deploy/argocd/health.yaml
# Each kind has its own key, because a wildcard would have to replace the shared key resource.customizations.
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
data:
  resource.customizations.health.policy.hanse.dev_AuthorizationPolicy: &check |
    for _, c in ipairs(obj.status and obj.status.conditions or {}) do
      if c.type == "Ready" and c.observedGeneration == obj.metadata.generation then
        local health = "Progressing"
        if c.status == "True" then
          health = "Healthy"
        elseif c.status == "False" and c.reason ~= "Pending" then
          health = "Degraded"
        end
        return {status = health, message = c.message}
      end
    end
    return {status = "Progressing", message = "waiting for the Hanse agent"}
  resource.customizations.health.policy.hanse.dev_ExportRule: *check
  resource.customizations.health.policy.hanse.dev_ExternalAuthorizer: *check
  resource.customizations.health.policy.hanse.dev_ExternalService: *check
  resource.customizations.health.policy.hanse.dev_FailoverPolicy: *check
  resource.customizations.health.policy.hanse.dev_JWTProvider: *check
  resource.customizations.health.policy.hanse.dev_RateLimit: *check
  resource.customizations.health.policy.hanse.dev_Rollout: *check
  resource.customizations.health.policy.hanse.dev_TrafficPolicy: *check
  resource.customizations.health.multicluster.x-k8s.io_ServiceExport: *check
