#!/bin/bash
# Kills PostgreSQL or the agent, and prints the time. With --check, it only tests that systemd would restart the agent.
# Usage: kill.sh postgres DATA_DIR | agent UNIT [--check]
fail() { echo "$1"; exit 1; }

if [ "$1" = postgres ]; then
  pid=$(head -n 1 "$2/postmaster.pid")
  [ "/proc/$pid/cwd" -ef "$2" ] || fail 'postmaster.pid names no server of this cluster'
else
  [[ $(systemctl show --property=Restart --value "$2") =~ ^(always|on-failure|on-abnormal|on-abort)$ ]] ||
    fail "systemd would not restart $2; check its Restart setting"
  [ "${3-}" != --check ] || exit 0
  pid=$(systemctl show --property=MainPID --value "$2")
  [ "$pid" -gt 1 ] || fail 'the agent is not running'
fi
kill -KILL "$pid"
echo "caused $EPOCHREALTIME"
