#!/bin/bash
# Tries connections, and prints what apt would install. It changes nothing.
# Usage: probe.sh 'ADDRESS/PORT...' [PACKAGE...]
source ../remote/sections.sh
endpoints=$1
shift

section connections
for endpoint in $endpoints; do
  if error=$(timeout 5 bash -c ": </dev/tcp/${endpoint@Q}" 2>&1); then
    echo "$endpoint open"
  elif [[ $error = *refused* ]]; then
    echo "$endpoint refused"
  fi &
done
wait

section candidates
[ $# -gt 0 ] || exit 0
lists=/var/lib/apt/lists options=()
# A new machine may have no package lists. They then go to a temporary directory.
if ! compgen -G "$lists/*_Packages*" >/dev/null; then
  lists=$(mktemp -d) || exit
  trap 'rm -r "$lists"' EXIT
  chmod 755 "$lists"
  options=(-o "Dir::State::Lists=$lists" -o "Dir::Cache=$lists")
  timeout 45 apt-get -qq "${options[@]}" -o APT::Update::Error-Mode=any update >&2 || exit
fi
compgen -G "$lists/*_Packages*" && apt-cache "${options[@]}" policy "$@"
