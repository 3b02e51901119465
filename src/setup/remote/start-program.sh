#!/bin/bash
# Starts setup's program on the Node.js of any installed release. If the host lacks this build of the program, asks for
# it on standard input, and keeps it until the next boot.
# Usage: start-program.sh SHA256 GZIPPED_BYTES NEEDS_LOCK USER PARENT_OPERATION
hash=$1 bytes=$2 needs_lock=$3 user=$4 parent=$5
dir=/run/kornak-setup-programs
program=$dir/$hash.cjs

fail() {
  echo "$1" >&2
  exit 1
}

node=$(command -v /usr/lib/kornak/node/bin/kornak-node || command -v node) || fail 'the kornak package is not installed'
if [ ! -e "$program" ]; then
  install -d -m 700 "$dir"
  find "$dir" -type f -mtime +0 -delete
  new=$(mktemp -p "$dir")
  trap 'rm -f "$new"' EXIT
  echo 'kornak-call {"kind":"needsProgram"}'
  head -c "$bytes" | gzip -d >"$new"
  [ "$(sha256sum <"$new")" = "$hash  -" ] || fail 'the uploaded program has a wrong checksum'
  mv -T "$new" "$program"
fi
if [ "$needs_lock" = true ]; then
  # Node.js does not pass this descriptor on to its children.
  exec 9>/run/kornak-setup.lock
  flock -w 60 9 || fail 'another setup is changing this host'
fi
exec "$node" "$program" "$user" "$parent"
