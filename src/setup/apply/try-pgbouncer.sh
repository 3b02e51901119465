#!/bin/bash
# Fails if PgBouncer rejects a setting. It cannot check a file, so this starts one that has only a private socket.
# Usage: try-pgbouncer.sh ['NAME = VALUE'...]
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
printf '%s\n' '[pgbouncer]' 'auth_type = any' "$@" "unix_socket_dir = $dir" >"$dir/trial.ini"
chown postgres "$dir"

timeout 20 pgbouncer --user postgres "$dir/trial.ini" &
until [ -S "$dir/.s.PGSQL.6432" ]; do
  kill -0 $! 2>/dev/null || exit 1
  sleep 0.1
done
kill $!
wait $! || :
