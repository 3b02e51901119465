#!/bin/bash
# Prints PORT|VERSION|OWNER|UNIT|MAIN_PID|DEBIAN_CLUSTER|DATA_DIR for each running server. Runs without set -e.
# Usage: find-postmasters.sh
grep -lxE 'postgres|postmaster' /proc/[0-9]*/comm | cut -d/ -f3 | while read -r pid; do
  file=/proc/$pid/cwd/postmaster.pid
  [ "$(head -n 1 "$file")" = "$pid" ] || continue
  # An interrupted run may have just restarted it.
  for _ in $(seq 30); do
    sed -n 8p "$file" | grep -qE '^(ready|standby)' && break
    sleep 1
  done
  dir=$(sed -n 2p "$file") || continue
  unit=$(sed -n 's|^[01]:.*/\([^/]*\.service\)$|\1|p' "/proc/$pid/cgroup" | head -n 1)
  main=$([ -z "$unit" ] || systemctl show --property=MainPID --value "$unit" | grep -x "$pid")
  debian=$(pg_lsclusters -h | while read -r version name _ _ _ data _; do
    [ ! "$data" -ef "$dir" ] || echo "$version/$name"
  done)
  echo "$(sed -n 4p "$file")|$(head -c 2 "$dir/PG_VERSION")|$(stat -Lc %U "$dir")|$unit|$main|$debian|$dir"
done
