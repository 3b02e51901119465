#!/bin/bash
# Runs apt with its output in a file, so that it finishes even if the connection is lost.
# Usage: apt.sh update | install ARGUMENT... | status
source ./apt-lock.sh
log=/var/log/kornak-setup-apt.log
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1

case $1 in
  update)
    # cloud-init may run apt several times, and fails if we hold a lock in between.
    await_first_boot cloud-final.service 300 >$log 2>&1
    # A repository that fails may not be needed. If it is, the installation fails and shows this error too.
    if ! apt_get update >>$log 2>&1 && grep '^E: Could not get lock' $log >&2; then exit 1; fi
    ;;
  install)
    # apt refuses to run after dpkg was interrupted. Nobody could answer dpkg's question about an edited file.
    [ -z "$(ls /var/lib/dpkg/updates)" ] || dpkg --configure --pending --force-confold >>$log 2>&1 || :
    if ! apt_get install --no-install-recommends --no-remove -o Dpkg::Options::=--force-confold "${@:2}" >>$log 2>&1; then
      head -n -8 $log | grep -E -m 2 '^[EW]: (Failed to fetch|The repository)' >&2 || :
      tail -n 8 $log >&2
      exit 1
    fi
    ;;
  status)
    # What apt did last, without the addresses of the repositories.
    sed -nE -e 's/^Get:([0-9]+) .*/Downloading file \1/p' \
      -e 's/^Waiting for cache lock.* held by (process [0-9]+( \([^)]*\))?).*/Waiting until \1 releases apt/p' \
      -e 's/^((Unpacking|Setting up) [^ ]+|Waiting for (cache lock|cloud-init)).*/\1/p' $log | tail -n 1
    ;;
esac
