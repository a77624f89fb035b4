#!/usr/bin/env bash
# What "make test-long" runs: the suites that CI omits or shortens, or those that match a regular expression. A release needs all of them.
set -uo pipefail
cd "$(dirname "$0")/../.."
. deploy/scripts/steps.sh

# Without a Prometheus server, the suites truth and healthy do not check the alert rules.
export PROMETHEUS=${PROMETHEUS:-prometheus}

suites=(
  race sim fuzz test-{lifetimes,histories,envoys,differential,packages,outages} "bench SUITE=outages" "e2e SUITE=controlplane FAULTS=100"
  "e2e SUITE="{nodes,robustness,matrix,ordinary,vm,ingress,browser,global,postgres,trust,standby,identities,vault,upgrade,calls,changes,truth,healthy,ui,login}
  "e2e SUITE="{"kube CLUSTERS=3","kube RUN=TestHealthyRollouts HEALTHY_FOR=1h",install,helm,recovery,mesh,networkpolicies,traces,gateway-api,kube-ingress,kube-controlplane}
  "e2e SUITE="{relay,nginx,istio,flagger,cert-manager,calico}
)
for suite in "${suites[@]}"; do
  [[ $suite =~ ${1:-.} ]] && step make $suite
done
[ $count != 0 ] || { printf '%s\n' "no suite matches $1; there are:" "${suites[@]}" >&2; exit 2; }
conclude
