#!/bin/bash
# Prints the units in which the program is no longer the executable that is on disk.
# Usage: outdated.sh DATA_DIR [PROGRAM:UNIT...]
for pair in "${@:2}"; do
  unit=${pair#*:}
  case $pair in
    postgresql:*) pid=$(head -n 1 "$1/postmaster.pid") ;;
    *) pid=$(systemctl show --property=MainPID --value "$unit") ;;
  esac || continue
  [[ $(readlink "/proc/$pid/exe") != *' (deleted)' ]] || echo "$unit"
done
