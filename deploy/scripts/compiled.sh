#!/usr/bin/env bash
# Prints the path of somebody else's program, NAME PACKAGE: the one on the PATH, or .cache/NAME, which is compiled once from the Go modules that tools/NAME.mod
# pins.
set -euo pipefail
cd "$(dirname "$0")/../.."
GOFLAGS=$(deploy/scripts/goflags.sh)
export GOFLAGS
name=$1 package=$2 own=$PWD/.cache/$1

if command -v "$name"; then exit; fi

if [ ! "$own" -nt "tools/$name.mod" ]; then
  echo "compiling $name into .cache/$name: some minutes, once" >&2
  mkdir -p .cache
  # Go keeps what it downloads and compiles below HOME.
  HOME=${HOME:-$PWD/.cache} CGO_ENABLED=0 "${GO:-go}" build -modfile="tools/$name.mod" -ldflags "-s -w" -o "$own.new" "$package" >&2
  touch "$own.new"
  mv "$own.new" "$own"
fi
echo "$own"
