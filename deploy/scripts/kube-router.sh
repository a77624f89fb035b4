#!/usr/bin/env bash
# Prints the path of kube-router, which enforces NetworkPolicies in test clusters. tools/kube-router.mod pins the same
# Kubernetes libraries as go.mod, so that they come from the build cache.
set -euo pipefail

[ -z "${HANSE_KUBE_ROUTER:-}" ] || exec echo "$HANSE_KUBE_ROUTER"
exec "$(dirname "$0")/compiled.sh" kube-router github.com/cloudnativelabs/kube-router/v2/cmd/kube-router
