// Packages, the stock services that come with them, and the place for the data.
import { settingLines } from '../../features/routing/pgbouncer/config.ts';
import { type ClusterSpec, repositoryPaths } from '../cluster-file/cluster-spec.ts';
import { extensionFiles } from '../cluster-file/extensions.ts';
import {
  type HostProbe,
  isRunning,
  type Observation,
  type ObservedHost,
  ownSystemId,
  type StockService,
} from '../observe/facts.ts';
import { hasTooOldKornak } from '../observe/oldest-release.ts';
import { REPLACEMENTS, STOCK_UNITS, stockClusterUnit } from '../observe/stock-services.ts';
import type { BlueprintBase } from '../render/blueprint.ts';
import { portsOf } from '../render/firewall-files.ts';
import { KORNAK_PACKAGE, packagesOf } from '../render/host-setup.ts';
import { defaultDataDir, PATHS, UNITS } from '../render/layout.ts';
import { sourceActions } from './source-steps.ts';
import type { Action } from './step.ts';

const LEGACY_TIME_ZONES = 'tzdata-legacy';
/** Their tzdata has all time zones. */
const WITHOUT_LEGACY_TIME_ZONES = new Set(['debian 11', 'debian 12', 'ubuntu 20.04', 'ubuntu 22.04']);

/** Includes Kornak if its package is too old. */
export function missingPackages(host: ObservedHost, spec: ClusterSpec, version: number): readonly string[] {
  return packagesOf(host, spec, version).filter(
    (name) => !host.facts.packages.has(name) || (name === KORNAK_PACKAGE && hasTooOldKornak(host)),
  );
}

/**
 * The packages that a node gets where apt offers them. Debian 13 and Ubuntu 24.04 keep time zones such as US/Eastern in tzdata-legacy,
 * and without it, a database's sessions silently get UTC.
 */
export function optionalPackages({ roles, facts }: ObservedHost): readonly string[] {
  const isSplit = !WITHOUT_LEGACY_TIME_ZONES.has(`${facts.os.id} ${facts.os.version}`);
  return roles.includes('database') && isSplit && !facts.packages.has(LEGACY_TIME_ZONES) ? [LEGACY_TIME_ZONES] : [];
}

/** Old package lists still offer an optional package while its repository is unreachable. It must not make a repair fail. */
export function withoutStaleOffers(probe: HostProbe, needsOtherPackages: boolean): HostProbe {
  return probe.listsError === undefined || needsOtherPackages ? probe : { ...probe, candidates: undefined };
}

/** A node that is still to be cloned needs the directory of each tablespace. Setup cannot know which disk it belongs on. */
export function tablespaceChecks({ roles, facts }: ObservedHost, { cluster }: Observation): readonly Action[] {
  if (!roles.includes('database') || ownSystemId(facts) !== undefined) return [];
  return (cluster?.catalog?.tablespaces ?? []).map((path) => ({ kind: 'checkTablespace', path }));
}

/** The stock services that are on, and that one of ours replaces. */
export function rivalServices(host: ObservedHost, spec: ClusterSpec): readonly StockService[] {
  const ours = portsOf(host, spec).map(({ port }) => port);
  const isReplaced = ({ unit, ports, use }: StockService): boolean =>
    ports.some((port) => ours.includes(port)) ||
    (unit === STOCK_UNITS.haproxy && host.roles.includes('proxy') && use === undefined);
  return host.facts.stock.filter((service) => service.isOn && isReplaced(service));
}

/** A cluster that was adopted from Debian's `main` needs that directory on a new node too, where the package puts an empty cluster. */
export function moveStockActions(
  { roles, facts }: ObservedHost,
  spec: ClusterSpec,
  version: number,
): readonly Action[] {
  const path = defaultDataDir(version, 'main');
  if (spec.postgres.dataDir !== path || !roles.includes('database') || ownSystemId(facts) !== undefined) return [];
  const isUnused = facts.stock.some(({ unit, use }) => unit === stockClusterUnit(version) && use === undefined);
  const isComing = !facts.packages.has(`postgresql-${version}`) && !facts.dataDirs.some((dir) => dir.path === path);
  return isUnused || isComing ? [{ kind: 'moveStockCluster', path }] : [];
}

/** Without `packageFile`, a host that lacks Kornak gets it from apt. */
export function installActions(
  host: ObservedHost,
  { spec, fixed, versions }: Pick<BlueprintBase, 'spec' | 'fixed' | 'versions'>,
  packageFile: string | undefined,
): readonly Action[] {
  const version = fixed['postgresql.version'];
  const offered = optionalPackages(host).filter((name) => versions?.get(host.name)?.has(name) === true);
  const missing = [...missingPackages(host, spec, version), ...offered];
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
  const { dataDir, parameters } = spec.postgres;
  const needsCheck = missing.includes(`postgresql-${version}`) && Object.keys(parameters).length > 0;
  const isNewNode = host.roles.includes('database') && !isRunning(host.facts, UNITS.agent);
  return [
    ...sourceActions(host, spec),
    ...(missing.length === 0 ? [] : [installAction(host, missing, packageFile)]),
    ...[...stock].map((unit) => ({ kind: 'disableStock', unit }) as const),
    ...maskActions(host, spec, stock),
    ...moveStockActions(host, spec, version),
    // The default directory is in the home of postgres.
    ...(isNewNode && dataDir !== undefined ? [{ kind: 'dataDirectory', path: dataDir } as const] : []),
    ...repositoryActions(host, spec, isNewNode),
    ...(needsCheck ? [{ kind: 'checkParameters' } as const] : []),
    ...extensionChecks(host, spec, version),
    ...trialActions(host, spec),
  ];
}

/**
 * An unconfigured package keeps its version, because only an update may replace the files of a running server.
 * `--package` can replace a broken Kornak that setup has not configured and that is not running.
 */
export function keptVersion(host: ObservedHost, name: string): string | undefined {
  const { facts } = host;
  const isUnused = facts.manifest === undefined && !isRunning(facts, UNITS.agent);
  return name === KORNAK_PACKAGE && (isUnused || hasTooOldKornak(host)) ? undefined : facts.unconfigured?.get(name);
}

function installAction(host: ObservedHost, missing: readonly string[], packageFile: string | undefined): Action {
  const targets = missing.map((name) => {
    const version = keptVersion(host, name);
    return version === undefined ? name : `${name}=${version}`;
  });
  return {
    kind: 'install',
    packages: targets.filter((target) => target !== KORNAK_PACKAGE || packageFile === undefined),
    packageFile: targets.includes(KORNAK_PACKAGE) ? packageFile : undefined,
  };
}

/** PostgreSQL does not start without a preloaded library, and a replica without an extension fails only after a failover. */
function extensionChecks({ roles, facts }: ObservedHost, spec: ClusterSpec, version: number): readonly Action[] {
  const needed = new Set(spec.extensions.flatMap((each) => extensionFiles(each, version)));
  const files = [...needed].filter((path) => facts.extensionFiles?.includes(path) !== true);
  return roles.includes('database') && files.length > 0 ? [{ kind: 'checkExtensions', files }] : [];
}

/** For a new node, and for a directory that a running node does not use yet. */
function repositoryActions({ facts }: ObservedHost, spec: ClusterSpec, isNewNode: boolean): readonly Action[] {
  const lines = facts.files.get(PATHS.member)?.content.split('\n');
  const isNew = (path: string): boolean => lines?.every((line) => !line.replace(/["']$/, '').endsWith(path)) === true;
  return repositoryPaths(spec)
    .filter((path) => isNewNode || isNew(path))
    .map((path) => ({ kind: 'repositoryDirectory', path }));
}

/** Otherwise `systemctl restart etcd` would appear to work, and start an idle server. One that could run beside ours is left to its user. */
function maskActions(host: ObservedHost, spec: ClusterSpec, disabled: ReadonlySet<string>): readonly Action[] {
  const ours = portsOf(host, spec).map(({ port }) => port);
  const units = host.facts.stock
    .filter(({ unit }) => REPLACEMENTS.some(({ role, stock }) => stock === unit && host.roles.includes(role)))
    .filter(({ unit, isOn, isOverridden }) => isOverridden === false && (!isOn || disabled.has(unit)))
    .filter(({ use, ports }) => use === undefined || ports.some((port) => ours.includes(port)))
    .map(({ unit }) => unit);
  return units.length === 0 ? [] : [{ kind: 'maskStock', units }];
}

/** These must succeed before any file changes. A primary steps down without a required watchdog, and PgBouncer reloads a bad file silently. */
function* trialActions({ roles, facts }: ObservedHost, { watchdog, proxy }: ClusterSpec): Generator<Action> {
  const { mode = 'off', device = '' } = watchdog ?? {};
  if (roles.includes('database') && mode !== 'off' && !facts.watchdogs?.includes(device))
    yield { kind: 'watchdogDevice', device };
  const current = facts.files.get(PATHS.pgbouncer)?.content.split('\n') ?? [];
  if (roles.includes('proxy') && settingLines(proxy.pgbouncer).some((line) => !current.includes(line)))
    yield { kind: 'checkPgbouncer' };
}
