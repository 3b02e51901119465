# Runs inside the guest at each of its two boots, for systemd.test.ts. /test is also an apt repository.
. /test/guest-helpers.sh
cd /root || exit
ours='kornak kornak-etcd kornak-firewall kornak-haproxy kornak-pgbouncer kornak-router'
stock='etcd haproxy pgbouncer postgresql@15-main'

states() { systemctl is-active "$@" | sort -u | xargs; }
shows_shutdown() { kornakctl logs --source agent | grep 'received SIGTERM'; }
apply() { kornakctl setup apply cluster.yml --local one --force 2>&1; }
sql() {
  PGPASSWORD=$(cat guest.secrets/users/app.password) /usr/lib/postgresql/15/bin/psql -XAtqc "$1" \
    "postgresql://app@10.20.0.10:6432/app?sslmode=verify-full&sslrootcert=/root/guest.secrets/ca.crt"
}

if [ ! -e cluster.yml ]; then
  step prepare
  echo 'deb [trusted=yes] file:/test ./' >/etc/apt/sources.list
  rm -r /var/lib/apt/lists/*
  apt-get -qq update && apt-get -qq -y install iproute2 kornak >/dev/null || exit 1
  cat >/etc/systemd/system/address.service <<UNIT
[Unit]
Before=network-online.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/ip address add 10.20.0.10/32 dev lo
[Install]
WantedBy=network-online.target
UNIT
  # The default leases are too short for an emulated CPU.
  mkdir /etc/systemd/system/kornak.service.d
  printf '[Service]\nEnvironment=KORNAK_LEADER_TTL=45 KORNAK_HEALTH_TIMEOUT=60\n' >/etc/systemd/system/kornak.service.d/slow.conf
  systemctl enable --now address
  fact stock_before "$(states etcd postgresql@15-main)"

  step apply
  printf 'cluster: guest\nnodes: {one: 10.20.0.10}\nfirewall: true\npostgresql: {data_dir: /srv/guest}\n' >cluster.yml
  apply | grep --line-buffered -v '^       '
  status=${PIPESTATUS[0]}
  fact applied "$status"
  [ "$status" = 0 ] || exit 1
  sql 'create table kept as select 42 as answer'

  step reload
  for unit in $ours; do [ "$unit" = kornak-etcd ] || systemctl reload "$unit" || fact reload_failed "$unit"; done
  systemctl restart nftables
  await nft list table inet kornak >/dev/null
  fact firewall_after_nftables_restart "$(nft list tables | grep kornak)"
  fact router_status "$(show StatusText kornak-router)"

  step reboot
  trap - EXIT
  systemctl reboot
  exit
fi

step 'second boot'
await sql 'insert into kept values (43)'
fact rows "$(sql 'select sum(answer) from kept')"
fact our_units "$(states $ours)"
fact stock_units "$(states $stock)"
fact firewall "$(nft list tables | grep kornak)"
outcome crash_recovery grep 'not properly shut down' /srv/guest.kornak/postgres.log
outcome journal_has_agent_log sh -c 'journalctl -q -u kornak -t kornak | grep INFO'
step logs
outcome logs_reach_before_reboot await shows_shutdown
step plan
fact second_plan "$(kornakctl setup plan cluster.yml --local one 2>&1)"
step done
systemctl --failed
journalctl -u 'kornak*' -p warning -o short-monotonic -n 40
