#!/bin/sh
# The restore_command of a replica. Kornak overwrites changes to an installed copy.
# Usage: restore-wal FILE TARGET [ahead]. Exit code 1 makes PostgreSQL stream the file instead, or ask again later.
# Settings: DIR, STANZA, DATA_DIR, PLACEHOLDER

# shellcheck disable=SC3046,SC3051 # Kornak replaces the line with that file.
source ./restore-skip.sh

# A promotion can run this several times. It waits 0.7 s at most, and after a failure it skips the
# repository for some seconds, so a promotion waits only once. A slow download continues in the background.
file=$1 target=$2 notes=${DIR%/second}
get() {
  limit=$1
  shift
  timeout -s KILL "$limit" sh "$DIR/pgbackrest" --log-level-console=off "$@" archive-get "$file" "$target"
}

# Whether the history file that was just fetched is above the timeline of a running leader, or was found to be earlier.
is_foreign() {
  if [ -f "$notes/restore-wal.leader" ] && read -r version agent timeline <"$notes/restore-wal.leader" &&
    [ "$version" = 1 ] && [ -d "/proc/$agent" ]; then
    [ $((0x${file%.history})) -gt "$timeline" ] || return 1
    touch "$notes/foreign-v1.$file"
    return 0
  fi
  [ -f "$notes/foreign-v1.$file" ]
}

# After a backend crash, postmaster.pid still says "ready", but the new startup process has not asked for a segment yet.
is_starting() {
  grep -Eq '^(ready|standby) *$' "$DATA_DIR/postmaster.pid" || return 0
  [ "${replaying% *}" = "${caller% *}" ] && [ "$replaying" != "$caller" ]
}

# A starting server insists on the latest timeline, so it must not find the file. A running one gets a placeholder:
# it does not follow that, and a promotion still sees that the number is taken.
hide() {
  rm -f "$target"
  is_starting && exit 1
  echo "$PLACEHOLDER" >"$target" || exit 1
}

# pg_rewind is calling, or the agent asks ahead of a promotion. Each has its own time limit.
if [ ! -f "$DATA_DIR/postmaster.pid" ] || [ "$3" = ahead ]; then
  patience=30
  [ "$3" = ahead ] && patience=3
  get "$patience" --no-archive-async && exit 0
  exit 1
fi

# The startup process is the leader of this script's session. The note has a version, and names the last one that asked for a segment.
read -r postmaster <"$DATA_DIR/postmaster.pid"
read -r _ _ _ _ _ startup _ </proc/$$/stat
caller="1 $postmaster $startup" replaying=
[ -w "$notes/restore-wal.replaying" ] && read -r replaying <"$notes/restore-wal.replaying"
if [ "$file" = "${file%.history}" ]; then
  [ "$replaying" = "$caller" ] || echo "$caller" >"$notes/restore-wal.replaying"
elif [ -f "$notes/foreign-v1.$file" ] && is_starting && grep -qsxF "$PLACEHOLDER" "$DATA_DIR/pg_wal/$file"; then
  # PostgreSQL has kept the placeholder, and would fall back to it.
  rm -f "$DATA_DIR/pg_wal/$file"
fi
is_skipped && exit 1

read -r now _ </proc/uptime
now=${now%.*} failed=
[ -f "$DIR/restore-wal.failed" ] && read -r failed <"$DIR/restore-wal.failed"
if [ -n "$failed" ] && [ "$now" -ge "$failed" ] && [ "$now" -le $((failed + 5)) ]; then
  [ -f "$DIR/spool/archive/$STANZA/in/$file" ] || exit 1
fi

# Prefetching pays off only while the replica is catching up.
patience=0.7 prefetch=
[ -f "$DIR/restore-wal.cloned" ] && patience=30
[ -f "$DIR/restore-wal.idle" ] && prefetch=--no-archive-async
get "$patience" ${prefetch:+"$prefetch"}
case $?:$file in
0:*.history)
  is_foreign && hide
  exit 0
  ;;
1:*.history) ;;
0:*)
  rm -f "$DIR/restore-wal.idle"
  exit 0
  ;;
1:*)
  touch "$DIR/restore-wal.idle"
  rm -f "$DIR/restore-wal.cloned"
  ;;
*)
  # The agent ends a request that is in its way.
  is_skipped && exit 1
  echo "kornak: the backup repository did not deliver $file in time, or failed" >&2
  rm -f "$DIR/restore-wal.idle" "$DIR/restore-wal.cloned"
  echo "$now" >"$DIR/restore-wal.failed"
  ;;
esac
exit 1
