#!/bin/bash
# Tries connections.
# Usage: probe.sh 'ADDRESS/PORT...'
source ../remote/sections.sh
endpoints=$1

section connections
for endpoint in $endpoints; do
  if error=$(timeout 5 bash -c ": </dev/tcp/${endpoint@Q}" 2>&1); then
    echo "$endpoint open"
  elif [[ $error = *refused* ]]; then
    echo "$endpoint refused"
  fi &
done
wait
