#!/bin/bash
# Stops PostgreSQL and the guard, which outlive an agent that has crashed or that stops in maintenance mode.
# Usage: stop-leftovers.sh DATA_DIR STATE_DIR BIN_DIR
data=$1 lock=$2/guard.lock bin=$3
control() { runuser -u postgres -- "$bin/pg_ctl" -D "$data" "$@"; }

if [ "/proc/$(head -n 1 "$data/postmaster.pid" 2>/dev/null)/cwd" -ef "$data" ]; then
  # The archiver may wait for a lost machine.
  control stop -m fast -t 10 || control stop -m immediate || if control status; then exit 1; fi
fi
if [ -e "$lock" ] && ! flock -w 1 "$lock" true; then
  # shellcheck disable=SC2016 # postgres reads the file, because it can replace it with a link.
  runuser -u postgres -- sh -c 'kill -KILL "$(cat "$0")"' "$lock" || :
  flock -w 10 "$lock" true
fi
