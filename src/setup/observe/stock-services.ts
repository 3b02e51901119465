// Debian's packages start their own PostgreSQL cluster, etcd and proxies. Setup turns them off only if nobody uses them.
import { shellQuote } from '../../system/shell-quote.ts';
import { SERVICES, type ServiceState } from '../remote/services.ts';
import { UNIT_DIR, UNITS } from '../render/layout.ts';
import type { StockService } from './facts.ts';

/** Defines `stock_use UNIT`, which prints why the service is in use, or nothing. When in doubt, it is in use. */
const STOCK_USE = String.raw`
is_edited() {
  [ -e "$2" ] || return 1
  case $(dpkg-query -W -f='${'$'}{Conffiles}' "$1") in *" $2 $(md5sum < "$2" | cut -c1-32)"*) return 1 ;; esac
}
postgres_use() {
  local data port
  data=$(pg_lsclusters -h "$1" main | awk '{print $6}')
  port=$(pg_lsclusters -h "$1" main | awk '{print $3}')
  if [ ! -d "$data/base" ]; then echo "its data directory cannot be read"; return; fi
  if [ -e "$data/standby.signal" ]; then echo "it is a standby"; return; fi
  # Objects that users create have numbers from 16384.
  if find "$data/base" "$data/pg_tblspc" -mindepth 1 -printf '%f\n' | awk '$0 + 0 >= 16384 {found = 1} END {exit !found}'; then
    echo "it has databases or tables"; return
  fi
  "/usr/lib/postgresql/$1/bin/pg_isready" -q -h /run/postgresql -p "$port" && [ -e "$data/postmaster.pid" ] || return 0
  [ "$(PGOPTIONS='-c role=none -c search_path=pg_catalog' runuser -u postgres -- psql -XAt -h /run/postgresql -p "$port" -w -c "
    SELECT EXISTS (SELECT FROM pg_roles WHERE oid >= 16384) OR EXISTS (SELECT FROM pg_replication_slots) OR EXISTS
      (SELECT FROM pg_stat_activity WHERE client_port IS NOT NULL AND pid <> pg_backend_pid())" 2>&1)" = f ] ||
    echo "it has roles or clients"
}
etcd_use() {
  if is_edited etcd-server /etc/default/etcd; then echo "/etc/default/etcd was edited"; return; fi
  [ -d /var/lib/etcd/default/member ] || return 0
  # Revision 1 means that no key was ever written. Neither etcdctl nor curl needs to be installed.
  local request='POST /v3/kv/range HTTP/1.0\r\nContent-Length: 14\r\n\r\n{"key":"Lw=="}'
  case $(timeout 10 bash -c 'exec 3<>/dev/tcp/127.0.0.1/2379 && printf "$0" >&3 && cat <&3' "$request" 2>&1) in
    *'"revision":"1"'*) ;;
    *) echo "it may hold keys" ;;
  esac
}
stock_use() {
  case $1 in
    postgresql@*) postgres_use "$(echo "$1" | tr -cd 0-9)" ;;
    etcd.service) etcd_use ;;
    haproxy.service) if is_edited haproxy /etc/haproxy/haproxy.cfg; then echo "its configuration was edited"; fi ;;
    pgbouncer.service) if is_edited pgbouncer /etc/pgbouncer/pgbouncer.ini; then echo "its configuration was edited"; fi ;;
  esac
}`;

export const STOCK_UNITS = {
  etcd: 'etcd.service',
  haproxy: 'haproxy.service',
  pgbouncer: 'pgbouncer.service',
} as const;
/** Our units, each with the stock service that it replaces. */
export const REPLACEMENTS = [
  { role: 'etcd', own: UNITS.etcd, stock: STOCK_UNITS.etcd },
  { role: 'proxy', own: UNITS.haproxy, stock: STOCK_UNITS.haproxy },
  { role: 'proxy', own: UNITS.pgbouncer, stock: STOCK_UNITS.pgbouncer },
] as const;
const STOCK_PORTS: Readonly<Record<string, readonly number[]>> = {
  [STOCK_UNITS.etcd]: [2379, 2380],
  [STOCK_UNITS.pgbouncer]: [6432],
};

export function stockClusterUnit(version: number | string): string {
  return `postgresql@${version}-main.service`;
}

/** Prints a line for each stock service. `parseStock` reads them. */
export const STOCK_SCRIPT = String.raw`${STOCK_USE}
for unit in ${Object.values(STOCK_UNITS).join(' ')}; do
  echo "$unit|||$(stock_use "$unit" 2>&1)|$([ ! -e "${UNIT_DIR}/$unit" ] || echo overridden)"
done
if command -v pg_lsclusters >/dev/null; then
  pg_lsclusters -h | while read -r version name port status _; do
    [ "$name" = main ] || continue
    unit=${stockClusterUnit('$version')}
    case $status in online*) on=yes ;; *) on=$(grep -x 'auto' "/etc/postgresql/$version/main/start.conf" || :) ;; esac
    echo "$unit|$port|$on|$(stock_use "$unit" 2>&1 </dev/null)"
  done
fi`;

export function parseStock(
  lines: readonly string[],
  services: ReadonlyMap<string, ServiceState>,
): readonly StockService[] {
  return lines.map((line) => {
    const [unit = '', port = '', on = '', use = '', overridden] = line.split('|');
    const ports = port === '' ? (STOCK_PORTS[unit] ?? []) : [Number(port)];
    const { isRunning = on === 'yes', isEnabled = on === 'auto' } = services.get(unit) ?? {};
    return {
      unit,
      ports,
      isRunning,
      isOn: isRunning || isEnabled,
      use: use === '' ? undefined : use,
      isOverridden: overridden === 'overridden',
    };
  });
}

/** Checks again that the service is unused, and fails if it is not. Its data stays in place. */
export function disableStockScript(unit: string): string {
  const version = /^postgresql@(\d+)-/.exec(unit)?.[1];
  const startFile = `/etc/postgresql/${version}/main/start.conf`;
  return [
    STOCK_USE,
    ...(version === undefined ? [] : [`[ -e ${startFile} ] || exit 0`]),
    `use=$(stock_use ${shellQuote(unit)})`,
    `if [ -n "$use" ]; then echo "it is in use: $use" >&2; exit 1; fi`,
    version === undefined ? SERVICES.disable(unit) : `runuser -u postgres -- sed -i 's/^auto$/manual/' ${startFile}`,
    SERVICES.stop(unit),
    // It may have been started without systemd.
    ...(version === undefined
      ? []
      : [
          `if pg_ctlcluster ${version} main status; then pg_ctlcluster --skip-systemctl-redirect ${version} main stop; fi`,
        ]),
    SERVICES.rereadUnits,
  ].join('\n');
}

/** An alias for our unit would be worse than a mask: an upgrade of the package would then restart it, on all hosts at once. */
export function maskStockScript(units: readonly string[]): string {
  const masks = units.map((unit) => `[ -e ${UNIT_DIR}/${unit} ] || ln -sf /dev/null ${UNIT_DIR}/${unit}`);
  return [...masks, SERVICES.rereadUnits].join('\n');
}

/** For a host that loses one of our units. The stock service stays disabled. */
export function unmaskStockScript(unit: string): string {
  const stock = REPLACEMENTS.find(({ own }) => own === unit)?.stock;
  if (stock === undefined) return ':';
  return `if [ ${UNIT_DIR}/${stock} -ef /dev/null ]; then rm ${UNIT_DIR}/${stock}; ${SERVICES.rereadUnits}; fi`;
}
