// Debian's packages start their own PostgreSQL cluster, etcd and proxies. Setup turns them off only if nobody uses them.
import type { ServiceState } from '../remote/services.ts';
import { UNITS } from '../render/layout.ts';
import type { StockService } from './facts.ts';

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
