apiVersion: v2
name: hanse
description: A multi-cluster service mesh for Kubernetes and VMs (Multi-Cluster Services API, mTLS through Envoy)
type: application
version: 0.6.0-dev
appVersion: "0.6.0-dev"
kubeVersion: ">=1.29.0-0"
home: https://github.com/hanse-mesh/hanse
sources:
  - https://github.com/hanse-mesh/hanse
keywords: [multi-cluster, service-discovery, mcs, envoy, federation]
