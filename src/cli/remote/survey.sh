#!/bin/bash
# Usage: survey.sh MANIFEST RECOVERY_RECORD MEMBER_FILE full|brief [WINDOW_STATE]
# Prints the first two files, kornakctl's version, whether etcd answers and the agent runs, and the last file.
# NUL ends each field. A brief survey does not ask etcd, because that starts kornakctl.
field() {
  "$@" 2>/dev/null || :
  printf '\0'
}
succeeds() { "$@" >/dev/null 2>&1 && printf yes; }
packaged_version() {
  program=$(readlink -f "$(command -v kornakctl)") &&
    [[ $(cat "${program%/*}/../package.json") =~ \"version\":\ \"([^\"]+) ]] &&
    printf 'version %s' "${BASH_REMATCH[1]}"
}
# Only an answer from etcd prints the table. If the cluster has no keys, as after a disaster, the exit code is 1 nevertheless.
reads_etcd() { table=$(timeout 2 kornakctl -c "$1" history) || [ -n "$table" ]; }
# If etcd did not answer, kornakctl must show that it runs at all.
version() { { [ -n "$etcd" ] && packaged_version; } || kornakctl --version; }

field cat "$1"
field cat "$2"
[ -e "$3" ] || exit 0
etcd=unasked
[ "$4" = brief ] || etcd=$(succeeds reads_etcd "$3") || :
field version
field printf %s "$etcd"
field succeeds timeout 2 systemctl is-active kornak
[ $# -lt 5 ] || field cat "$5"
