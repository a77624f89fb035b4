#!/usr/bin/env bash
# Puts nginx into the working directory: a link to the one on the PATH, or else Debian's.
set -euo pipefail

if command -v nginx >/dev/null; then
  ln -s "$(command -v nginx)" nginx
else
  # The program alone: installing the package would start a server.
  apt-get download -qq nginx || { echo "there is no nginx: put it on the PATH, or run apt-get update"; exit 1; }
  dpkg-deb --fsys-tarfile nginx_*.deb | tar -x --strip-components=3 ./usr/sbin/nginx
fi
