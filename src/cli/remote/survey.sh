#!/bin/bash
# Usage: survey.sh MANIFEST RECOVERY_RECORD MEMBER_FILE [WINDOW_STATE]
# Prints the first two files, kornakctl's version, whether etcd answers and the agent runs, and the last file.
# NUL ends each field.
field() {
  "$@" 2>/dev/null || :
  printf '\0'
}
succeeds() { "$@" >/dev/null && printf yes; }

field cat "$1"
field cat "$2"
[ -e "$3" ] || exit 0
field kornakctl --version
field succeeds timeout 2 kornakctl -c "$3" show-config
field succeeds timeout 2 systemctl is-active kornak
[ $# -lt 4 ] || field cat "$4"
