#!/bin/bash
# Written by "kornakctl setup recover". Keeps the machines that were declared lost out of the cluster.
# Usage: fence.sh block|watch

export LC_ALL=C ETCDCTL_API=3

# Routing rules outlast a flush of the firewall. Other ports stay open, so VRRP still elects one owner of the address.
block() {
  for address in $LOST_ADDRESSES; do
    if [[ $address = *:* ]]; then family=-6; else family=-4; fi
    for port in $FENCED_PORTS; do
      error=$(ip "$family" rule add priority "$RULE_PRIORITY" to "$address" ipproto tcp sport "$port" blackhole 2>&1) ||
        [[ $error = *exists* ]] || { echo "$error" >&2; exit 1; }
    done
  done
}

# Writes the stop request whenever the old etcd at HOST:PORT has a quorum.
watch_etcd() {
  local host=${1%:*} tls=(--cacert="$TLS_DIR/ca.crt" --cert="$TLS_DIR/server.crt" --key="$TLS_DIR/server.key")
  while sleep 0.3; do
    [ -e "$TLS_DIR/server.key" ] || continue
    timeout 0.7 bash -c ": </dev/tcp/${host//[][]/}/${1##*:}" 2>/dev/null || continue
    result=$(printf '%s\n' "$STOP_REQUEST" | etcdctl --endpoints="https://$1" "${tls[@]}" --command-timeout=3s txn 2>/dev/null) ||
      continue
    [[ $result != SUCCESS* ]] || echo "$host is back with the old etcd; asked its cluster to stop PostgreSQL"
    sleep 10
  done
}

[ "$1" = watch ] || { block; exit; }
set -o noglob
for endpoint in $LOST_ETCD; do watch_etcd "$endpoint" & done
# A network manager may delete rules that it does not know.
while sleep 2; do block; done
