// Packages, the stock services that come with them, and the place for the data.
import { textField } from '../../core/layout/fields.ts';
import { isRecord } from '../../core/model/json-record.ts';
import type { ClusterSpec } from '../cluster-file/cluster-spec.ts';
import { isRunning, type ObservedHost, type StockService } from '../observe/facts.ts';
import { STOCK_UNITS, stockClusterUnit } from '../observe/stock-services.ts';
import { portsOf } from '../render/firewall-files.ts';
import { KORNAK_PACKAGE, packagesOf } from '../render/host-setup.ts';
import { UNITS } from '../render/layout.ts';
import type { Action } from './step.ts';

export function missingPackages(host: ObservedHost, spec: ClusterSpec, version: number): readonly string[] {
  return packagesOf(host, spec, version).filter((name) => !host.facts.packages.has(name));
}

/** The stock services that are on, and that one of ours replaces. */
export function rivalServices(host: ObservedHost, spec: ClusterSpec): readonly StockService[] {
  const ours = portsOf(host, spec).map(({ port }) => port);
  const isReplaced = ({ unit, ports, use }: StockService): boolean =>
    ports.some((port) => ours.includes(port)) ||
    (unit === STOCK_UNITS.haproxy && host.roles.includes('proxy') && use === undefined);
  return host.facts.stock.filter((service) => service.isOn && isReplaced(service));
}

export function installActions(
  host: ObservedHost,
  spec: ClusterSpec,
  version: number,
  packageFile: string | undefined,
): readonly Action[] {
  const missing = missingPackages(host, spec, version);
  const startedBy: Readonly<Record<string, string>> = {
    [`postgresql-${version}`]: stockClusterUnit(version),
    'etcd-server': STOCK_UNITS.etcd,
    haproxy: STOCK_UNITS.haproxy,
    pgbouncer: STOCK_UNITS.pgbouncer,
  };
  const stock = new Set([
    ...rivalServices(host, spec).map(({ unit }) => unit),
    ...missing.flatMap((name) => startedBy[name] ?? []),
  ]);
  const install: Action = {
    kind: 'install',
    packages: missing.filter((name) => name !== KORNAK_PACKAGE),
    packageFile: missing.includes(KORNAK_PACKAGE) ? packageFile : undefined,
  };
  const { dataDir, parameters } = spec.postgres;
  const needsCheck = missing.includes(`postgresql-${version}`) && Object.keys(parameters).length > 0;
  const isNewNode = host.roles.includes('database') && !isRunning(host.facts, UNITS.agent);
  const repository = spec.backup?.['repository'];
  const backupDir = isRecord(repository) ? textField(repository, 'path') : undefined;
  return [
    ...(missing.length === 0 ? [] : [install]),
    ...[...stock].map((unit) => ({ kind: 'disableStock', unit }) as const),
    // The default directory is in the home of postgres.
    ...(isNewNode && dataDir !== undefined ? [{ kind: 'dataDirectory', path: dataDir } as const] : []),
    ...(isNewNode && backupDir !== undefined ? [{ kind: 'repositoryDirectory', path: backupDir } as const] : []),
    ...(needsCheck ? [{ kind: 'checkParameters' } as const] : []),
  ];
}
