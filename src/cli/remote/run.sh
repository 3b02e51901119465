#!/bin/bash
# Usage: run.sh DIR MARKER ON_END_OF_INPUT
# Runs kornakctl with the arguments and variables in DIR, which sudo would log if they were on this command line.
# With ON_END_OF_INPUT "hangup", standard input only shows that the caller is still there.
dir=$1
export LC_ALL=C.UTF-8 PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
unset "${!ETCD@}" "${!PG@}" "${!PATRONI@}" DCS_URL
trap 'rm -rf "$dir"' EXIT
mapfile -d '' arguments <"$dir/arguments" || exit
mapfile -d '' variables <"$dir/environment" || exit
export "${variables[@]}"
command -v "${EDITOR%% *}" >/dev/null || unset EDITOR
cd ~ || cd / || exit
if [ -e "$dir/output" ]; then
  output=$(<"$dir/output")
  mkdir -p "${output%/*}" || exit
fi

# A terminal sends Ctrl-C to the command itself, but a hangup only to this script.
trap 'interrupted=1' INT QUIT
trap 'interrupted=1; kill -HUP "$pid"' HUP
printf %s "$2"
# The title replaces the arguments in the process list.
NODE_OPTIONS=--title=kornakctl env --default-signal kornakctl "${arguments[@]}" <&0 &
pid=$!
echo "$pid" >"$dir/pid"
if [ "$3" = hangup ]; then
  { read -r _ || { [ -e "$dir/pid" ] && kill -HUP "$pid"; }; } <&0 >/dev/null 2>&1 &
fi
interrupted=1
while [ -n "$interrupted" ]; do
  interrupted=
  wait "$pid" 2>/dev/null
  status=$?
done
rm -f "$dir/pid"
# collect.sh removes the directory if it has results.
[ ! -e "${output-}" ] || trap - EXIT
exit "$status"
