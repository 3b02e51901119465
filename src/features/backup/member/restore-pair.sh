#!/bin/sh
# The restore_command of a replica with two repositories. Kornak overwrites changes to an installed copy.
# Usage: restore-wal FILE TARGET [ahead]
# Settings: DIR, DATA_DIR

# shellcheck disable=SC3046,SC3051 # Kornak replaces the line with that file.
source ./restore-skip.sh

first() { sh "$DIR/restore-wal.first" "$@" && exit 0; }
second() { sh "$DIR/second/restore-wal" "$@" && exit 0; }

if [ -f "$DIR/second/restore-wal.cloned" ] || [ -f "$DIR/archive-suspended" ]; then
  second "$@"
  exit 1
fi
first "$@"

# pg_rewind is calling.
if [ ! -f "$DATA_DIR/postmaster.pid" ]; then
  second "$@"
  exit 1
fi

[ "$3" = ahead ] || is_skipped && exit 1
# The primary streams history files.
case $1 in *.history) exit 1 ;; esac
[ -f "$DIR/second/archive-suspended" ] && exit 1

# A promotion asks for several files that do not exist. It waits for the second repository only once.
read -r now _ </proc/uptime
now=${now%.*} missed=
[ -f "$DIR/restore-wal.missed" ] && read -r missed <"$DIR/restore-wal.missed"
[ -n "$missed" ] && [ "$now" -ge "$missed" ] && [ "$now" -lt $((missed + 5)) ] && exit 1
second "$@"
is_skipped || echo "$now" >"$DIR/restore-wal.missed"
exit 1
