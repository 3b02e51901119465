#!/bin/bash
# Logs in once, or runs the SQL on its input and reconnects after every error. An empty PSQL means the newest one.
# Usage: writer.sh login|write PSQL URL PASSWORD
mode=$1 psql=$2 url=$3
export PGAPPNAME='kornak drill' PGPASSWORD=$4
# Debian's /usr/bin/psql is a Perl wrapper, whose start would count as outage.
[ -n "$psql" ] || psql=$(compgen -G '/usr/lib/postgresql/*/bin/psql' | sort -V | tail -n 1)
session=("${psql:-psql}" -XAtqw -v ON_ERROR_STOP=1 -d "$url" -c BEGIN -c '\echo connected')

if [ "$mode" = login ]; then
  "${session[@]}"
else
  until "${session[@]}" -f -; do
    echo disconnected
    sleep 0.1
  done
fi
