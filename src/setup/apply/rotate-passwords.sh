#!/bin/bash
# Gives the agents' roles these passwords on all members.
# Usage: rotate-passwords.sh MEMBER_FILE [ROLE.password CONTENT]...
config=$1
shift
dir=$(mktemp -d /run/kornak-passwords.XXXXXX)
trap 'rm -r "$dir"' EXIT
while [ $# -gt 0 ]; do
  printf %s "$2" >"$dir/$1"
  shift 2
done
# The first run may only finish an earlier rotation. The output goes to a file, so that a lost connection does not end it.
for _ in 1 2; do
  kornakctl -c "$config" --strict-exit secrets rotate --from "$dir" --force >"$dir/log" 2>&1 || { cat "$dir/log" >&2; exit 1; }
done
