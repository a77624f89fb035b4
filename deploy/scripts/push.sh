#!/usr/bin/env bash
# Builds the image, hanse and the tested Envoy, and pushes it as IMAGE: "make push". docs/operations/install.md lists the variables.
# This script and those that it runs must also work on macOS, with Bash 3.2 and BSD's tools.
set -euo pipefail
cd "$(dirname "$0")/../.."
export CGO_ENABLED=0

architectures=${ARCHITECTURES:-amd64 arm64}
architectures=${architectures//,/ }
for arch in $architectures; do
  case $arch in
    amd64 | arm64) ;;
    *) echo "push: ARCHITECTURES has $arch: choose from amd64 and arm64" >&2; exit 2 ;;
  esac
done

# The registry is checked first, because compiling takes minutes.
deploy/scripts/build.sh ./deploy/image/push
push=(bin/push -name "${IMAGE:-}" ${PLAIN_HTTP:+-plain-http})
"${push[@]}" -check

programs=()
for arch in $architectures; do
  echo "building hanse for linux/$arch" >&2
  envoy=$(deploy/scripts/envoy.sh tested "$arch")
  GOOS=linux GOARCH=$arch BUILD_DIR=bin/linux_$arch deploy/scripts/build.sh ./cmd/hanse ./cmd/hanse-proxy
  programs+=("bin/linux_$arch/hanse" "$envoy")
done
"${push[@]}" -base "${BASE:-}" -revision "$(git rev-parse HEAD 2>/dev/null)" "${programs[@]}"
