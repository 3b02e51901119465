#!/bin/bash
# Defines `stock_use UNIT`, which prints why one of Debian's services is in use, or nothing. When in doubt, it is.

# Usage: is_edited PACKAGE FILE
is_edited() {
  [[ -e $2 && $(dpkg-query -W -f='${Conffiles}' "$1") != *" $2 $(md5sum <"$2" | cut -c1-32)"* ]]
}

# Objects that users create have numbers from 16384.
postgres_use() {
  local version=$1 data port answer
  data=$(pg_lsclusters -h "$version" main | awk '{print $6}')
  port=$(pg_lsclusters -h "$version" main | awk '{print $3}')
  if [ ! -d "$data/base" ]; then
    echo 'its data directory cannot be read'
  elif [ -e "$data/standby.signal" ]; then
    echo 'it is a standby'
  elif find "$data/base" "$data/pg_tblspc" -mindepth 1 -printf '%f\n' |
    awk '$0 + 0 >= 16384 {found = 1} END {exit !found}'; then
    echo 'it has databases or tables'
  elif [ -e "$data/postmaster.pid" ] &&
    "/usr/lib/postgresql/$version/bin/pg_isready" -qh /run/postgresql -p "$port"; then
    answer=$(PGOPTIONS='-c role=none -c search_path=pg_catalog' \
      runuser -u postgres -- psql -XAtw -h /run/postgresql -p "$port" -c '
        SELECT EXISTS (SELECT FROM pg_roles WHERE oid >= 16384) OR EXISTS (SELECT FROM pg_replication_slots)
          OR EXISTS (SELECT FROM pg_stat_activity WHERE client_port IS NOT NULL AND pid <> pg_backend_pid())' 2>&1)
    [ "$answer" = f ] || echo 'it has roles or clients'
  fi
}

etcd_use() {
  if is_edited etcd-server /etc/default/etcd; then
    echo '/etc/default/etcd was edited'
  elif [ -d /var/lib/etcd/default/member ]; then
    # Revision 1 means that no key was ever written. Neither etcdctl nor curl needs to be installed.
    answer=$(printf 'POST /v3/kv/range HTTP/1.0\r\nContent-Length: 14\r\n\r\n{"key":"Lw=="}' |
      timeout 10 bash -c 'exec 3<>/dev/tcp/127.0.0.1/2379 && cat >&3 && cat <&3' 2>&1)
    [[ $answer = *'"revision":"1"'* ]] || echo 'it may hold keys'
  fi
}

stock_use() {
  case $1 in
    postgresql@*) postgres_use "${1//[^0-9]/}" ;;
    etcd.service) etcd_use ;;
    haproxy.service) ! is_edited haproxy /etc/haproxy/haproxy.cfg || echo 'its configuration was edited' ;;
    pgbouncer.service) ! is_edited pgbouncer /etc/pgbouncer/pgbouncer.ini || echo 'its configuration was edited' ;;
  esac
}
