#!/usr/bin/env bash
# Prints the directory with the peers of the suite "identities", installed once under .cache or in the given directory: java-spiffe from Maven and py-spiffe from
# PyPI, both pinned, and the nginx on the PATH or else Debian's.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
from="$root/e2e/trust/testdata" to=${1:-$root/.cache/spiffe}

for tool in java mvn python3 openssl pg_config; do
  command -v $tool >/dev/null || { echo "$tool is missing. On Debian and Ubuntu: apt-get install default-jdk-headless maven python3-venv openssl postgresql" >&2; exit 1; }
done

pinned=$(cat "$0" "$root/deploy/scripts/nginx.sh" "$from/requirements.txt" "$from/pom.xml" | sha256sum)
if [ "$(cat "$to/installed" 2>/dev/null)" != "$pinned" ]; then
  echo "installing java-spiffe, py-spiffe and nginx into $to"
  mkdir -p "$to" && cd "$to" && rm -rf java python nginx*
  mvn -q -B -f "$from/pom.xml" dependency:copy-dependencies -DoutputDirectory="$to/java"
  python3 -m venv python
  python/bin/python -m pip install --quiet --disable-pip-version-check --only-binary :all: -r "$from/requirements.txt"
  "$root/deploy/scripts/nginx.sh"
  echo "$pinned" >installed
fi >&2
echo "$to"
