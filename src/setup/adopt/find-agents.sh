#!/bin/bash
# Prints UNIT|PROGRAM|FILE|VARIABLE_COUNT|FILE_IN_BASE64 for each running Patroni or Kornak. Runs without set -e.
# Usage: find-agents.sh
for unit in $(systemctl list-units --type=service --state=running --plain --no-legend | cut -d' ' -f1); do
  read -r program file < <(systemctl show --property=ExecStart --value "$unit" |
    sed -nE 's#.*[= ](/[^ ]*/(patroni|kornak)) (--supervise )?(/[^ ]+) ;.*#\1 \4#p') || continue
  [ -f "$file" ] || continue
  variables=$(grep -zc '^PATRONI_' "/proc/$(systemctl show --property=MainPID --value "$unit")/environ")
  echo "$unit|$program|$file|$variables|$(base64 -w0 <"$file")"
done
