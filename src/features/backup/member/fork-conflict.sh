# shellcheck shell=sh
# Members can have different versions of the segment in which a failover ended their timeline. A restore reads that segment from the
# new timeline, so the difference need not stop the archive.

# Sets shared to the number of bytes of segment $name that belong to this server's history, and heir to the segment that continues
# them. Fails unless that history leaves the segment's timeline within the segment.
find_fork() {
  own=$(find "$wal/" -maxdepth 1 -name '????????????????????????' -printf '%f\n' | sort | tail -n 1 | cut -c 1-8)
  size=$(stat -c %s "$wal/$name") && [ -f "$wal/$own.history" ] || return
  place=$(echo "$name" | cut -c 9-24) shared='' heir=$own
  while read -r timeline end _; do
    case $timeline in '' | '#'*) continue ;; esac
    timeline=$(printf %08X "$timeline")
    if [ "$(printf %08X%08X $((0x${end%/*})) $((0x${end#*/} / size)))" = "$place" ]; then
      [ "$timeline$place" != "${name%.partial}" ] || shared=$((0x${end#*/} % size))
    elif [ -n "$shared" ]; then
      heir=$timeline
      break
    fi
  done <"$wal/$own.history"
  heir=$heir$place
  [ -n "$shared" ]
}

fetch() { timeout -s KILL 60 sh "$DIR/pgbackrest" --log-level-console=off --no-archive-async archive-get "$1" "$2"; }
agrees() { cmp -s -n "$shared" "$kept/archived.tmp" "$1"; }

# If pgBackRest has refused the file $1 with its code 45, and the archive's version has this cluster's WAL up to the fork, keeps a copy
# of the local one and tells pgBackRest to skip it. The local one may end before the fork, so the heir is evidence too.
settle_fork_conflict() (
  wal=${1%/*} name=${1##*/} kept=$DIR/archive-conflicts
  status=$DIR/spool/archive/$STANZA/out/$name
  [ -f "$status.error" ] && read -r code <"$status.error" && [ "$code" = 45 ] && find_fork || return
  trap 'rm -f "$kept"/*.tmp' EXIT
  mkdir -p "$kept" && fetch "$name" "$kept/archived.tmp" || return
  agrees "$1" || agrees "$wal/$heir" || { fetch "$heir" "$kept/heir.tmp" && agrees "$kept/heir.tmp"; } || return
  cp "$1" "$kept/own.tmp" && mv "$kept/own.tmp" "$kept/$name" && sync "$kept/$name" "$kept" || return
  : >"$status.ok" && rm -f "$status.error" || return
  echo "kornak: the archive has another member's version of $name, in which a failover ended that timeline; keeping this member's version in $kept" >&2
)
