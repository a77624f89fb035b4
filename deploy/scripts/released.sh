#!/usr/bin/env bash
# Prints the path of the source tree of a release, which "make verify" and "make e2e-upgrade" compare the present one with: that of the commit
# in $HANSE_RELEASE, or else the newest. The tree is taken from this repository's history once, into .cache.
#
# When a version is released, write its commit into api/released/commit.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
commit=${HANSE_RELEASE:-$(<"$root/api/released/commit")}
tree="$root/.cache/released/$commit"

if [ ! -d "$tree" ]; then
  if ! git -C "$root" cat-file -e "$commit^{commit}" 2>/dev/null; then
    fetch="git fetch --unshallow"
    # Git refuses to unshallow a clone that is not shallow.
    [ "$(git -C "$root" rev-parse --is-shallow-repository 2>/dev/null)" = false ] && fetch="git fetch origin $commit"
    echo "The released commit $commit is not in this clone, and nothing can be compared with it: run '$fetch'" >&2
    exit 1
  fi
  mkdir -p "$root/.cache/released"
  # A run that was interrupted must not leave half a tree: write beside, then rename.
  beside=$(mktemp -d "$tree.XXXXXX")
  git -C "$root" archive "$commit" | tar -x -C "$beside"
  mv -T "$beside" "$tree" 2>/dev/null || rm -rf "$beside" # Another run was faster.
fi
echo "$tree"
