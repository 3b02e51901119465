#!/bin/bash
# Runs a query in each database, on the socket of a server whose host may not have Kornak yet. Prints errors too.
# Usage: query.sh PSQL DATA_DIR USER PASSWORD OPTIONS QUERY DATABASE...
psql=$1 data_dir=$2 query=$6
export PGUSER=$3 PGPASSWORD=$4 PGOPTIONS=$5 PGCLIENTENCODING=UTF8 PGCONNECT_TIMEOUT=10
shift 6
exec 2>&1
cd "$data_dir" || exit
port=$(runuser -u postgres -- sed -n 4p postmaster.pid)
socket_dir=$(realpath "$(runuser -u postgres -- sed -n 5p postmaster.pid)")
for name in "$@"; do
  PGDATABASE=$name runuser -u postgres -- "$psql" -XAtqw -v ON_ERROR_STOP=1 -h "$socket_dir" -p "$port" <<<"$query"
done
