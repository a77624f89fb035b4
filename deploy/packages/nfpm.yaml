# The deb and rpm packages, for nfpm: deploy/scripts/packages.sh sets the variables.
name: hanse
arch: ${GOARCH}
platform: linux
version: ${VERSION}
version_schema: semver
section: net
priority: optional
maintainer: Hanse <https://github.com/hanse-mesh/hanse>
homepage: https://github.com/hanse-mesh/hanse
license: Apache-2.0
description: |-
  Multi-cluster service mesh for Kubernetes and VMs
  Hanse provides service discovery across clusters, mTLS through Envoy, and
  failover between regions.

  The package contains the hanse binary, and systemd units for a federation node
  (hanse-server), a cluster's agent (hanse-agent), and the proxy that manages an
  Envoy (hanse-proxy). None of them is started automatically. A proxy with
  capture starts hanse-capture, which writes its nftables rules.

  Built from revision ${REVISION}.

  The package includes the tested Envoy, /usr/lib/hanse/envoy. hanse-proxy runs
  it unless there is an envoy on the PATH, or the key "envoy" in
  /etc/hanse/proxy.yaml names one.
contents:
  - {src: "${BINARY}", dst: /usr/bin/hanse, expand: true, file_info: {mode: 0755}}
  - {src: "${ENVOY}", dst: /usr/lib/hanse/envoy, expand: true, file_info: {mode: 0755}}
  - {src: "${ENVOY_LICENSE}", dst: /usr/share/doc/hanse/envoy/LICENSE, expand: true, file_info: {mode: 0644}}
  - {src: deploy/packages/systemd/hanse-server.service, dst: /usr/lib/systemd/system/hanse-server.service, file_info: {mode: 0644}}
  - {src: deploy/packages/systemd/hanse-agent.service, dst: /usr/lib/systemd/system/hanse-agent.service, file_info: {mode: 0644}}
  - {src: deploy/packages/systemd/hanse-proxy.service, dst: /usr/lib/systemd/system/hanse-proxy.service, file_info: {mode: 0644}}
  - {src: deploy/packages/systemd/hanse-proxy@.service, dst: "/usr/lib/systemd/system/hanse-proxy@.service", file_info: {mode: 0644}}
  - {src: deploy/packages/systemd/hanse-capture.service, dst: /usr/lib/systemd/system/hanse-capture.service, file_info: {mode: 0644}}
  - {src: deploy/packages/systemd/hanse-capture.socket, dst: /usr/lib/systemd/system/hanse-capture.socket, file_info: {mode: 0644}}
  - src: deploy/packages/systemd/hanse-close-ports@.service
    dst: "/usr/lib/systemd/system/hanse-close-ports@.service"
    file_info: {mode: 0644}
  - {src: deploy/packages/server.yaml, dst: /etc/hanse/server.yaml, type: "config|noreplace", file_info: {mode: 0644}}
  - {src: deploy/packages/agent.yaml, dst: /etc/hanse/agent.yaml, type: "config|noreplace", file_info: {mode: 0644}}
  - {src: deploy/packages/proxy.yaml, dst: /etc/hanse/proxy.yaml, type: "config|noreplace", file_info: {mode: 0644}}
  - {src: "${COMPLETIONS}/hanse.bash", dst: /usr/share/bash-completion/completions/hanse, expand: true, file_info: {mode: 0644}}
  - {src: LICENSE, dst: /usr/share/doc/hanse/copyright, file_info: {mode: 0644}}
  - {src: deploy/prometheus/rules.yaml, dst: /usr/share/doc/hanse/prometheus/rules.yaml, file_info: {mode: 0644}}
scripts:
  postinstall: deploy/packages/postinstall.sh
  preremove: deploy/packages/preremove.sh
  postremove: deploy/packages/postremove.sh
overrides:
  deb: {depends: [passwd]}
  rpm: {depends: [shadow-utils]}
deb: {compression: gzip}
rpm: {compression: gzip, buildhost: hanse, group: System Environment/Daemons}
