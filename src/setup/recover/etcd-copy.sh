#!/bin/bash
# Reads or rebuilds etcd's data without a quorum. Only a scratch copy is forced, in an etcd on private sockets.
# Usage: etcd-copy.sh DATA_DIR LIMIT_S print_keys PREFIX
#        etcd-copy.sh DATA_DIR LIMIT_S rebuild copy|empty KEPT_DIR NAME PEER_URL TOKEN [KEY VALUE]... -- [PREFIX]...
data=$1 limit_s=$2
parent=$(dirname "$data")
export ETCDCTL_API=3
# An interrupted exchange of the directories leaves only the new one.
original=$data
[ -e "$original" ] || original=$data.new

ctl() { etcdctl --endpoints=unix://localhost:2379 --command-timeout=60s "$@"; }

start_scratch() {
  [ -d "$parent" ] || install -d -m 700 -o etcd -g etcd "$parent"
  find "$parent" -maxdepth 1 -name 'scratch.*' -mmin +$((limit_s / 60)) -exec rm -r {} +
  scratch=$(mktemp -d "$parent/scratch.XXXXXX")
  trap 'kill $(jobs -p) 2>/dev/null || :; wait; rm -rf "$scratch"' EXIT
  cd "$scratch" || exit
  [ "$1" = empty ] || cp -r --sparse=always "$original/." data
  timeout -k 5 "$limit_s" etcd --name=scratch --data-dir=data --force-new-cluster \
    --{listen,advertise}-client-urls=unix://localhost:2379 --initial-cluster=scratch=unix://localhost:2380 \
    --{listen,initial-advertise}-peer-urls=unix://localhost:2380 \
    --heartbeat-interval=20 --election-timeout=200 --quota-backend-bytes=$((8 << 30)) >log 2>&1 &
  pid=$!
}

# Fails if etcd cannot open the data. A slow start or a full disk says nothing about the data, and ends the script.
serves() {
  local end=$((SECONDS + 60))
  while kill -0 "$pid" 2>/dev/null; do
    if [ -S localhost:2379 ] && ctl --command-timeout=2s alarm list >alarms 2>/dev/null; then
      if grep -q CORRUPT alarms; then return 1; else return 0; fi
    fi
    [ "$SECONDS" -lt "$end" ] || { echo 'a copy of etcd did not start' >&2; exit 1; }
    sleep 0.1
  done
  if grep -i 'no space left' log >&2; then exit 1; fi
  return 1
}

# Prints nothing if the data is missing or damaged.
print_keys() {
  compgen -G "$original/member/wal/*.wal" >/dev/null || return 0
  start_scratch copy
  serves || return 0
  ctl get --prefix --write-out=json "$1" || ! kill -0 "$pid"
}

# Writes the keys and deletes the prefixes. The new token changes the cluster id, which shuts the old members out.
rebuild() {
  local kept=$2 name=$3 url=$4 token=$5
  start_scratch "$1"
  serves || { tail -n 5 log >&2; exit 1; }
  [ ! -s alarms ] || ctl alarm disarm
  leases=$(ctl lease list | tail -n +2)
  # A lease may expire before its turn.
  for lease in $leases; do ctl lease revoke "$lease" 2>error || grep 'not found' error; done
  shift 5
  while [ "$1" != -- ]; do printf %s "$2" | ctl put "$1"; shift 2; done
  for prefix in "${@:2}"; do ctl del --prefix "$prefix"; done
  ctl snapshot save snapshot.db
  # etcd 3.6 has this command only in etcdutl, which 3.4 lacks.
  "$(command -v etcdutl || echo etcdctl)" snapshot restore snapshot.db --data-dir=new --name="$name" \
    --initial-cluster="$name=$url" --initial-advertise-peer-urls="$url" --initial-cluster-token="$token"
  chown -R --reference="$parent" new
  chmod 700 new
  find new -exec sync {} +
  rm -rf "$data.new"
  mv -T new "$data.new"
  [ ! -e "$data" ] || mv -T "$data" "$kept"
  mv -T "$data.new" "$data"
  sync "$parent"
}

"${@:3}"
