#!/usr/bin/env bash
# Builds packages into bin (or BUILD_DIR), as "go build" does. When much is to be compiled, which takes minutes the first time, it says how far it is.
set -euo pipefail
cd "$(dirname "$0")/../.."
GOFLAGS=$(deploy/scripts/goflags.sh)
export GOFLAGS
go=${GO:-go}
out=${BUILD_DIR:-bin}

mkdir -p "$out"
# With -v Go names each package that it has compiled. Everything else that it says is passed on.
"$go" build -v -ldflags "$(deploy/scripts/stamp.sh)" -o "$out/" "$@" 2>&1 | GO=$go PACKAGES="$*" awk '
  /^[A-Za-z0-9_.\/~-]+$/ {
    if (++compiled == 25) {
      (ENVIRON["GO"] " list -deps " ENVIRON["PACKAGES"] " | wc -l") | getline all
      print "compiling up to " all " packages: this takes some minutes the first time, and seconds afterwards"
    }
    if (compiled % 100 == 0) print "  " compiled " compiled"
    fflush()
    next
  }
  { print; fflush() }' >&2
