#!/bin/bash
# Fails unless every file is as the plan saw it. Then marks the reloads and restarts that the changes will need.
# Usage: begin-files.sh 'UNIT.ACTION...' [PATH SHA256|missing]...
markers=$1
shift

while [ $# -gt 0 ]; do
  found=missing
  [ ! -e "$1" ] || found=$(sha256sum <"$1")
  [ "${found%% *}" = "$2" ] || { echo "$1 has changed since the plan was made" >&2; exit 1; }
  shift 2
done
for marker in $markers; do install -D -m 644 /dev/null "/var/lib/kornak-setup/pending/$marker"; done
