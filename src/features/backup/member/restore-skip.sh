# shellcheck shell=sh
# Whether the agent has said in the last 3 s that this server needs nothing from the archive.
is_skipped() {
  [ -f "${DIR%/second}/restore-wal.skip" ] || return
  read -r version server since <"${DIR%/second}/restore-wal.skip" || return
  read -r postmaster <"$DATA_DIR/postmaster.pid"
  read -r uptime _ </proc/uptime
  uptime=${uptime%.*}
  [ "$version $server" = "1 $postmaster" ] && [ "$uptime" -ge "$since" ] && [ "$uptime" -le $((since + 3)) ]
}
