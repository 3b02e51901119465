#!/bin/bash
# Describes this host, and changes nothing. VERSION may be *, and DATA_DIR and the repositories may be empty.
# Usage: host-facts.sh CLUSTER VERSION DATA_DIR REPOSITORY OTHER_REPOSITORY 'UNIT...' [EXTENSION_FILE_PATTERN...]
source ../remote/sections.sh
cluster=$1 version=$2 data_dir=$3 repository=$4 other_repository=$5 units=$6
shift 6

section os
# shellcheck source=/dev/null
(. /etc/os-release && printf '%s\n' "$ID" "${VERSION_ID:-0}" "$PRETTY_NAME" "${VERSION_CODENAME:-}")
section systemd
[ -d /run/systemd/system ] && echo yes
section architecture
dpkg --print-architecture
section addresses
ip -o address | awk '{sub("/.*", "", $4); print $4}'
section packages
dpkg-query -W -f='${db:Status-Status} ${Package} ${Version}\n' | awk '$1 == "installed" {print $2, $3}'
section unconfigured
dpkg-query -W -f='${db:Status-Eflag} ${db:Status-Status} ${Package} ${Version}\n' |
  awk '/^ok (unpacked|half-configured|triggers-)/ {print $3, $4}'
section dependencies
dpkg-query -W -f='${Package} ${Depends}\n' 'postgresql-[0-9][0-9]'
section automaticReboot
[ -x /usr/bin/unattended-upgrade ] && apt-config shell value Unattended-Upgrade::Automatic-Reboot/b
section watchdogs
find /dev -maxdepth 1 -name 'watchdog*' -user postgres
section users
getent passwd postgres | cut -d: -f1,3 /etc/passwd -
section groups
getent group postgres | cut -d: -f1,3 /etc/group -
section appliedAt
date -u -r /etc/kornak/applied-cluster.yml '+%F %T UTC'
section pending
ls /var/lib/kornak-setup/pending
section etcdData
ls /var/lib/kornak-etcd/data/member/wal
section extensionFiles
for pattern; do compgen -G "$pattern"; done

section hardware
dir=${data_dir:-/var/lib/postgresql}
while [ ! -d "$dir" ]; do dir=$(dirname "$dir"); done
awk '/^MemTotal:/ {print $2}' /proc/meminfo
nproc
df -B1 --output=size,avail "$dir" | tail -n 1 | xargs -n 1
cat /sys/fs/cgroup/memory.max || echo max
device=$(df --output=source "$dir" | tail -n 1)
# Virtual disks claim to rotate, whatever is behind them.
[[ $device = /dev/[xv]*d* ]] || lsblk -dno ROTA "$device" | xargs

section kernel
uname -r
section hugePages
awk '/^Hugetlb:/ {print $2}' /proc/meminfo

section files
find /etc/kornak /etc/systemd/system/{kornak-*.{service,timer},*.{service,socket}.d/kornak-*.conf} \
  /etc/apt/apt.conf.d/60kornak /etc/apt/sources.list.d/kornak-setup.sources /etc/sysctl.d/60-kornak.conf \
  /etc/needrestart/conf.d/kornak-setup.conf -type f -size -512k -printf '%u %m %p\n' | while read -r owner mode path; do
  echo "$owner $mode :$(dd status=none iflag=nofollow if="$path" | base64 -w0) $path"
done

section firewallDrift
rules=/etc/kornak/firewall.nft
[ -e $rules ] && [ "$(nft list table inet kornak | grep -c 'dport [0-9]')" != "$(grep -c dport $rules)" ] && echo yes
section poolFilter
if [ -e /etc/kornak/pgbouncer-clients.nft ] && [[ $(nft list table inet kornak_pgbouncer) != *dport* ]]; then
  nft --check -f /etc/kornak/pgbouncer-clients.nft && echo missing || echo unsupported
fi
source ./other-firewall.sh

section repository
# A share can hang. The shell's test asks the kernel, while that of Rust's coreutils reads only the mode.
[ -n "$repository" ] && timeout -s KILL 5 stat -Lc %u "$repository" &&
  timeout -s KILL 5 runuser -u postgres -- \
    sh -c 'test "$@"' test -w "$repository/archive" -o ! -e "$repository/archive" -a -w "$repository" && echo writable
section missingRepositories
# A share that hangs, or that root may not read, is not missing.
for dir in "$repository" "$other_repository"; do
  [[ -n $dir && $(LC_ALL=C timeout -s KILL 5 stat -Lc %u "$dir" 2>&1) = *'No such file'* ]] && echo "$dir"
done

section services
echo "$units" | xargs systemctl show --property=Id,ActiveState,UnitFileState

section runningPgbouncer
grep -aoE -m 1 'PgBouncer [0-9]+(\.[0-9]+)+' \
  "/proc/$(systemctl show --property=MainPID --value kornak-pgbouncer.service)/exe" | cut -d ' ' -f 2

section pgbouncerPatches
zcat /usr/share/doc/pgbouncer/changelog*.gz | grep -oE 'CVE-[0-9]+-[0-9]+'

section dataDirs
recorded=$(sed -n 's/.*"postgresql.data_dir": "\([^"]*\)".*/\1/p' /etc/kornak/setup.json)
for dir in /var/lib/postgresql/*/"$cluster" "$data_dir" "$recorded"; do
  [[ -n $dir && -n $(ls -A "$dir") ]] || continue
  pid=$(head -n 1 "$dir/postmaster.pid")
  system_id=$(od -An -tu8 -N8 "$dir/global/pg_control" | xargs)
  echo "$dir|$system_id|$(cat "/proc/${pid:-0}/comm")|$(head -c 2 "$dir/PG_VERSION")"
done

# Right after the services and servers, so that one that stops meanwhile does not look like a foreign program.
section listeners
ss -Hltnp

section parameters
newest=$(compgen -G "/usr/lib/postgresql/$version/bin/postgres" | sort -V | tail -n 1)
[ -z "$newest" ] || "$newest" --describe-config | cut -f 1,2

section stock
source ./stock-use.sh
# UNIT|PORT|IS ON|USE|IS OVERRIDDEN
for unit in {etcd,haproxy,pgbouncer}.service; do
  echo "$unit|||$(stock_use "$unit" 2>&1)|$([ ! -e "/etc/systemd/system/$unit" ] || echo overridden)"
done
pg_lsclusters -h | while read -r major name port status _; do
  [ "$name" = main ] || continue
  unit=postgresql@$major-main.service on=yes
  [[ $status = online* ]] || on=$(grep -x auto "/etc/postgresql/$major/main/start.conf")
  echo "$unit|$port|$on|$(stock_use "$unit" 2>&1 </dev/null)"
done
exit 0
