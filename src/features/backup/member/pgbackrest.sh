#!/bin/sh
# Runs pgBackRest for one repository, and is the archive_command. Kornak overwrites changes to an installed copy.
# Usage: pgbackrest archive-push PATH | stop-archiver | ARGUMENT...
# Settings: DIR, STANZA, CONFIG, COMMAND (quoted words), REPOSITORIES (1 or 2), QUEUE_MAX_BYTES (0: no limit), HELD_MAX_BYTES,
#   DROPS_WAL (true or false)

# shellcheck disable=SC3046,SC3051 # Kornak replaces the line with that file.
source ./wal-room.sh
# shellcheck disable=SC3046,SC3051 # Kornak replaces the line with that file.
source ./restore-skip.sh
# shellcheck disable=SC3046,SC3051 # Kornak replaces the line with that file.
source ./fork-conflict.sh

# Reports $file as archived. PostgreSQL counts that as a success, so a file tells Kornak otherwise. A dropped history
# file stays in pg_wal, and is archived at the next search for gaps.
drop() {
  echo "kornak: dropped WAL file ${file##*/}, because the unarchived WAL $1" >&2
  echo "${file##*/}" >"$DIR/archive-skipped"
  exit 0
}

# Before 2.59, pgBackRest does not count the segments behind one that keeps failing.
waiting_bytes() {
  set -- "${file%/*}"/archive_status/????????????????????????.ready
  size=$(stat -c %s "${file%/*}/$(basename "$1" .ready)" 2>/dev/null) || size=0
  echo $(($# * size))
}

count_names() { find "$1/" -maxdepth 1 -name "$2" | wc -l; }

# Reports $file as archived if the backlog has left too little room for new WAL. Segments that no longer wait count as
# room, because the next checkpoint reuses them. So it drops one segment for each new one, and keeps the rest.
drop_as_last_resort() {
  wal=${file%/*} name=${file##*/} segment='????????????????????????'
  # PostgreSQL asks for the same file again only after a failure. A repository that keeps up loses nothing.
  before=$(cat "$DIR/archive-attempt" 2>/dev/null)
  echo "$name" >"$DIR/archive-attempt"
  space=$(stat -f -c '%a * %S' "$wal/") || return
  # shellcheck disable=SC2004 # It is an expression.
  free=$(($space)) margin=$(margin_of "$wal")
  [ "$free" -lt "$margin" ] || return
  [ "$before" = "$name" ] || [ "$before" = dropped ] || [ -n "$(find "$wal/archive_status/$name.ready" -mmin +10)" ] || return
  # One of two repositories has it, so suspending the other one is enough.
  for stored in "$DIR"/spool/archive/*/out/"$name.ok" "$DIR"/second/spool/archive/*/out/"$name.ok"; do
    [ ! -f "$stored" ] || return
  done
  size=$(find "$wal/" -maxdepth 1 -name "$segment" -printf %s -quit)
  waiting=$(count_names "$wal/archive_status" "$segment.ready")
  # Dropping a small backlog would not save a disk that something else fills.
  [ "$waiting" -gt 8 ] || return
  room=$(($(room_for_wal "$wal") + ($(count_names "$wal" "$segment") - waiting) * size))
  [ "$room" -lt "$margin" ] && [ $((waiting * size)) -gt $((2 * room)) ] || return
  echo dropped >"$DIR/archive-attempt"
  echo "$name" >"$DIR/archive-dropped"
  drop 'would fill the disk'
}

if [ "$1" = archive-push ]; then
  file=$2
  # Waits up to 2 s while clients wait for a change of leader, because compressing a segment would slow that down.
  for _ in 1 2 3 4 5 6 7 8; do
    is_changing 2 . || break
    sleep 0.25
  done
  [ "$QUEUE_MAX_BYTES" = 0 ] || [ "$(waiting_bytes)" -le "$QUEUE_MAX_BYTES" ] || drop 'exceeds archive_queue_max'
  [ "$DROPS_WAL" = false ] || drop_as_last_resort
  if [ -f "$DIR/archive-hold" ] && { [ "$REPOSITORIES" = 1 ] || [ -f "$DIR/second/archive-hold" ]; }; then
    held=$(waiting_bytes)
    [ "$held" -le "$HELD_MAX_BYTES" ] || drop 'exceeds keep_unarchived_wal'
    ! exceeds_room "$held" "${file%/*}" || drop 'exceeds the free disk space'
    echo 'kornak: not archiving, because the stanza may belong to another cluster; run "kornakctl backup status"' >&2
    exit 1
  fi
  [ "$REPOSITORIES" = 1 ] || exec sh "$DIR/archive-wal" "$file"
fi

# Ends this repository's background uploads. One that hangs keeps its lock, and could later read a recycled file.
if [ "$1" = stop-archiver ]; then
  grep -lszxE 'archive-push:(async|local)' /proc/[0-9]*/cmdline | while read -r words; do
    pid=${words#/proc/}
    grep -qszxF -- "--config=$CONFIG" "$words" && kill -KILL "${pid%/*}"
  done
  exec rm -rf "$DIR"/spool/archive/*/out
fi

# pgBackRest has recorded a refusal in its spool, and PostgreSQL now tries again. Options may precede the command.
previous=
for word; do
  [ "$previous" != archive-push ] || settle_fork_conflict "$word"
  previous=$word
done

# PGBACKREST_ variables would override this member's configuration and stanza.
eval "set -- $COMMAND \"\$@\""
exec env -i PATH="$PATH" "$@"
