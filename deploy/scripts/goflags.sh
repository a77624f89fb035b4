#!/usr/bin/env bash
# Prints the GOFLAGS of every build: the user's own, and -trimpath. Without that flag, a clone in another directory compiles all of Hanse again.
# A -trimpath=false of the user's takes precedence.
flags=$("${GO:-go}" env GOFLAGS 2>/dev/null)
[[ $flags == *-trimpath* ]] || flags="${flags:+$flags }-trimpath"
echo "$flags"
