#!/bin/bash
# Waits for the other users of apt.

# Runs apt-get, and repeats it for up to 10 minutes while another program holds one of its locks.
# DPkg::Lock::Timeout alone does not cover the locks on the package lists and on the downloads.
apt_get() {
  local errors code lock end=$((SECONDS + 600))
  # A file, because a daemon that a package starts could keep a pipe open.
  errors=$(mktemp) || return
  while :; do
    code=0
    LC_ALL=C.UTF-8 LANGUAGE='' apt-get -q -y -o DPkg::Lock::Timeout=60 "$@" 2>"$errors" || code=$?
    ((code != 0 && SECONDS < end)) || break
    lock=$(grep -m 1 '^E: Could not get lock' "$errors") || break
    echo "Waiting for cache lock: ${lock#E: }"
    sleep 2
  done
  cat "$errors" >&2
  rm "$errors"
  return "$code"
}

# Usage: await_first_boot UNIT SECONDS. Waits for a stage of cloud-init on a host that is not set up yet.
# It then goes on anyway, because the user's own commands in that stage may never end.
await_first_boot() {
  local end=$((SECONDS + $2))
  # cloud-init itself may be running "setup apply --local".
  if [ -e /etc/kornak/setup.json ] || grep -q cloud-final /proc/self/cgroup; then return; fi
  while [[ $SECONDS -lt $end && $(systemctl list-jobs --no-legend "$1") = *"$1"* ]]; do
    echo 'Waiting for cloud-init'
    sleep 2
  done
}
