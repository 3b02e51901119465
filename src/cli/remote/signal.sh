#!/bin/bash
# Usage: signal.sh DIR SIGNAL
# Sends the signal to the command of run.sh, which may be just about to start, or may have ended.
for _ in {1..50}; do
  [ -d "$1" ] || exit 0
  if [ -s "$1/pid" ]; then
    kill -s "$2" "$(<"$1/pid")" || :
    exit 0
  fi
  sleep 0.1
done
exit 1
