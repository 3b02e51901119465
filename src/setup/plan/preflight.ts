// The checks before a plan is made. Each problem names its host and its fix.
import { GIB } from '../../core/basics/magnitudes.ts';
import { MAJOR_VERSIONS, OLDEST_MANAGED_MAJOR } from '../../core/basics/major-versions.ts';
import { sizeText } from '../../core/model/units.ts';
import { nearestName } from '../../core/settings/nearest-name.ts';
import { PREFLIGHT_ERRORS } from '../../errors/features/preflight.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import type { Problem } from '../../errors/problem.ts';
import { type ClusterSpec, type Host, hostLabel } from '../cluster-file/cluster-spec.ts';
import type { Service } from '../../features/admin/firewall/rules.ts';
import {
  type HostProbe,
  isRunning,
  leaderOf,
  type Observation,
  type ObservedHost,
  ownSystemId,
  packageVersion,
} from '../observe/facts.ts';
import { portsOf } from '../render/firewall-files.ts';
import { KORNAK_PACKAGE } from '../render/host-setup.ts';
import { PATHS, UNITS } from '../render/layout.ts';
import type { FixedSettings } from '../render/manifest.ts';
import { firewallProblems } from './firewall-checks.ts';
import { missingPackages, moveStockActions, rivalServices } from './install-steps.ts';
import { hasMissedUpgrade, runningVersion, versionChangeProblems } from './major-upgrade.ts';
import { accountProblems } from './postgres-account.ts';
import { sourceProblem } from './source-steps.ts';
import { versionProblems } from '../observe/versions.ts';

const CLOCK_SKEW_MAX_MS = 2_000;

/** The PostgreSQL version in each release's own repository. */
const RELEASE_VERSIONS: Readonly<Record<string, number>> = {
  'debian 11': 13,
  'debian 12': 15,
  'debian 13': 17,
  'ubuntu 22.04': 14,
  'ubuntu 24.04': 16,
  'ubuntu 26.04': 18,
};

/** The unit that may hold each port, and the names of its program. */
const LISTENERS: Partial<Record<Service, readonly [unit: string, program: RegExp]>> = {
  restapi: [UNITS.agent, /./],
  dashboard: [UNITS.agent, /^(node|kornak|MainThread)/],
  'etcd-client': [UNITS.etcd, /^etcd/],
  'etcd-peer': [UNITS.etcd, /^etcd/],
  pgbackrest: [UNITS.agent, /^pgbackrest/],
  proxy: [UNITS.haproxy, /^haproxy/],
  'proxy-stats': [UNITS.haproxy, /^haproxy/],
  pgbouncer: [UNITS.pgbouncer, /^pgbouncer/],
};

/** Whether the host is the one that the file means, and setup can work on it at all. */
export function* identityProblems(
  host: ObservedHost,
  hosts: readonly ObservedHost[],
  spec: ClusterSpec,
): Generator<Problem> {
  const { os, hasSystemd, addresses, manifest, files } = host.facts;
  const label = hostLabel(host);
  const lacks = hasSystemd ? (addresses.length > 0 ? '' : ' without iproute2') : ' without systemd';
  if (!['debian', 'ubuntu'].includes(os.id) || lacks !== '') {
    yield SETUP_ERRORS.unsupportedSystem({ host: label, system: `${os.name}${lacks}` });
    return;
  }
  const twin = hosts.slice(0, hosts.indexOf(host)).find(({ address }) => addresses.includes(address));
  if (!addresses.includes(host.address))
    yield SETUP_ERRORS.wrongAddress({ host: label, addresses: addresses.join(', ') });
  else if (twin !== undefined) yield SETUP_ERRORS.sameMachine({ host: label, other: hostLabel(twin) });
  if (manifest === undefined && files.has(PATHS.manifest))
    yield SETUP_ERRORS.foreignFile({ host: label, path: PATHS.manifest });
  if (manifest !== undefined && (manifest.cluster !== spec.name || manifest.host !== host.name))
    yield SETUP_ERRORS.otherIdentity({ host: label, name: manifest.host, cluster: manifest.cluster });
}

/** The version in the file, in the running cluster, on all nodes, or of their distribution, in this order. */
export function postgresVersion(
  spec: ClusterSpec,
  { hosts, leaving }: Pick<Observation, 'hosts' | 'leaving'>,
): number | Problem {
  const recorded = [...hosts, ...leaving].flatMap(({ facts }) => facts?.manifest?.fixed['postgresql.version'] ?? []);
  const nodes = hosts.filter(({ roles }) => roles.includes('database'));
  const judges = nodes.length > 0 ? nodes : hosts;
  const installed = MAJOR_VERSIONS.map(({ major }) => major).findLast(
    (version) =>
      version >= OLDEST_MANAGED_MAJOR &&
      judges.every(({ facts }) => packageVersion(facts, `postgresql-${version}`) !== undefined),
  );
  const releases = [...new Set(judges.map(({ facts: { os } }) => `${os.id} ${os.version}`))];
  const ofRelease = releases.length === 1 ? RELEASE_VERSIONS[releases.join()] : undefined;
  return (
    spec.postgres.version ??
    runningVersion({ hosts, leaving }) ??
    recorded[0] ??
    installed ??
    ofRelease ??
    SETUP_ERRORS.versionUnknown({ systems: releases.join(' and ') })
  );
}

export interface Preflight {
  readonly spec: ClusterSpec;
  readonly fixed: FixedSettings;
  readonly observation: Observation;
  /** By address. */
  readonly probes: ReadonlyMap<string, HostProbe>;
}

export function preflightProblems(preflight: Preflight): readonly Problem[] {
  const { spec, fixed, observation } = preflight;
  const changed = [...fixedProblems(fixed, observation), ...versionChangeProblems(spec, observation)];
  if (changed.length > 0) return changed;
  const ofHosts = observation.hosts.flatMap((host) => [
    ...stockProblems(host, spec),
    ...accountProblems(host, spec, observation),
    ...portProblems(host, spec, fixed),
    ...spaceProblems(host, preflight),
    ...dataProblems(host, preflight),
    ...etcdDataProblems(host, observation),
    ...aptProblems(host, preflight),
    ...existingEtcdProblems(host, preflight),
  ]);
  return [
    ...ofHosts,
    ...ageProblems(preflight),
    ...firewallProblems(preflight),
    ...clockProblems(preflight),
    ...parameterProblems(preflight),
  ];
}

function* fixedProblems(fixed: FixedSettings, { hosts, leaving }: Observation): Generator<Problem> {
  for (const host of [...hosts, ...leaving]) {
    const recorded: Readonly<Record<string, unknown>> = host.facts?.manifest?.fixed ?? fixed;
    const [key, wanted] =
      Object.entries(fixed).find(([name, value]) => name !== 'postgresql.version' && recorded[name] !== value) ?? [];
    if (key === undefined) continue;
    yield SETUP_ERRORS.fixedSetting({
      host: hostLabel(host),
      key,
      current: String(recorded[key]),
      wanted: String(wanted),
    });
    return;
  }
}

function* stockProblems(host: ObservedHost, spec: ClusterSpec): Generator<Problem> {
  for (const { unit, ports, use } of rivalServices(host, spec)) {
    const version = /^postgresql@(\d+)/.exec(unit)?.[1];
    const command =
      version === undefined
        ? `systemctl disable --now ${unit}`
        : `pg_ctlcluster ${version} main stop; echo manual > /etc/postgresql/${version}/main/start.conf`;
    if (use !== undefined)
      yield SETUP_ERRORS.stockInUse({ host: hostLabel(host), unit, port: ports[0] ?? '', use, command });
  }
}

function* portProblems(host: ObservedHost, spec: ClusterSpec, fixed: FixedSettings): Generator<Problem> {
  const { facts } = host;
  const rivals = rivalServices(host, spec);
  // PostgreSQL outlives its agent.
  const isServerUp = facts.dataDirs.some(({ path, isRunning: isUp }) => path === fixed['postgresql.data_dir'] && isUp);
  for (const { service, port } of portsOf(host, spec)) {
    const [unit = '', pattern = /^postgres/] = LISTENERS[service] ?? [];
    const isUnitUp = isRunning(facts, unit) || facts.services.get(unit)?.isStopping === true;
    const isOurs = facts.manifest !== undefined && (service === 'postgresql' ? isServerUp : isUnitUp);
    const isStock = rivals.some((rival) => rival.isRunning && rival.ports.includes(port));
    const other = facts.listeners.find(
      (each) => each.port === port && !isStock && !(isOurs && pattern.test(each.program)),
    );
    if (other !== undefined) yield SETUP_ERRORS.portInUse({ host: hostLabel(host), port, program: other.program });
  }
}

/** Only for a host that is new, or is about to get a copy of the data. */
function* spaceProblems(host: ObservedHost, { fixed, observation }: Preflight): Generator<Problem> {
  const { facts, roles } = host;
  const isNode = roles.includes('database');
  if (isNode ? ownSystemId(facts) !== undefined : facts.manifest !== undefined) return;
  const needed = 2 * GIB + (isNode ? (observation.cluster?.dataBytes ?? 0) : 0);
  const sizes = { free: sizeText(facts.freeBytes), needed: sizeText(needed) };
  if (facts.freeBytes < needed)
    yield SETUP_ERRORS.diskFull({
      host: hostLabel(host),
      path: isNode ? fixed['postgresql.data_dir'] : '/var/lib',
      ...sizes,
    });
}

function* dataProblems(host: ObservedHost, { spec, fixed, observation }: Preflight): Generator<Problem> {
  const { facts, roles } = host;
  const path = fixed['postgresql.data_dir'];
  const values = { host: hostLabel(host), path };
  const found = facts.dataDirs.find((each) => each.path === path);
  if (found === undefined || !roles.includes('database')) return;
  if (moveStockActions(host, spec, fixed['postgresql.version']).length > 0) return;
  if (hasMissedUpgrade(host, observation)) return;
  const clusterId = clusterSystemId(observation);
  // Without a control file, a directory of ours is an unfinished copy, which the agent deals with.
  if (found.systemId === undefined && facts.manifest === undefined)
    yield SETUP_ERRORS.foreignData({ ...values, contents: 'files that do not belong to this cluster' });
  if (found.systemId !== undefined && found.systemId !== clusterId)
    yield SETUP_ERRORS.foreignData({
      ...values,
      contents: `another PostgreSQL cluster (system identifier ${found.systemId})`,
    });
}

/** A host that joins a running etcd sets its old data aside. In a new one, that data would bring back another cluster's keys. */
function* etcdDataProblems(host: ObservedHost, { etcd }: Observation): Generator<Problem> {
  const { facts, roles } = host;
  if (roles.includes('etcd') && facts.hasEtcdData && facts.manifest === undefined && etcd === undefined)
    yield SETUP_ERRORS.foreignEtcdData({ host: hostLabel(host), path: PATHS.etcdData });
}

function clusterSystemId({ hosts, leaving, cluster }: Observation): string | undefined {
  const leader = leaderOf(cluster?.members ?? [])?.name;
  const ordered = [...hosts, ...leaving].toSorted((a, b) => Number(b.name === leader) - Number(a.name === leader));
  return ordered.map(({ facts }) => ownSystemId(facts)).find((id) => id !== undefined);
}

/** If apt could not read a repository, that explains the packages that it lacks. */
function aptProblems(host: ObservedHost, preflight: Preflight): readonly Problem[] {
  const probe = preflight.probes.get(host.address);
  const unusable = sourceProblem(host, preflight.spec, probe);
  if (unusable !== undefined) return [unusable];
  const detail = probe?.listsError ?? probe?.sourcesError;
  const candidates = probe?.candidates ?? (detail === undefined ? undefined : new Map<string, string>());
  const problems = [...packageProblems(host, preflight, candidates)];
  if (detail === undefined || problems.length === 0) return problems;
  return [SETUP_ERRORS.aptListsStale({ host: hostLabel(host), detail }), ...problems.slice(0, 1)];
}

function* packageProblems(
  host: ObservedHost,
  { spec, fixed }: Preflight,
  candidates: HostProbe['candidates'],
): Generator<Problem> {
  const label = hostLabel(host);
  for (const name of missingPackages(host, spec, fixed['postgresql.version']))
    if (name !== KORNAK_PACKAGE && candidates?.has(name) === false)
      yield SETUP_ERRORS.packageUnavailable({ host: label, name, detail: 'none of its apt repositories has it' });
}

/** The programs that are too old. Ubuntu 22.04 has several of those, so its hosts share one problem. */
function ageProblems({ spec, fixed, observation, probes }: Preflight): readonly Problem[] {
  const found = observation.hosts.map((host) => {
    const probe = probes.get(host.address);
    const problems = [...oldEtcd(host, probe), ...versionProblems(host, probe, spec, fixed['postgresql.version'])];
    return { host, problems, isOldUbuntu: host.facts.os.id === 'ubuntu' && host.facts.os.version === '22.04' };
  });
  const merges = found.some(({ problems, isOldUbuntu }) => isOldUbuntu && problems.length > 1);
  const merged = found.filter(({ problems, isOldUbuntu }) => merges && isOldUbuntu && problems.length > 0);
  return [
    ...(merges ? [PREFLIGHT_ERRORS.ubuntuTooOld({ hosts: merged.map(({ host }) => host.name).join(', ') })] : []),
    ...found.filter((each) => !merged.includes(each)).flatMap(({ problems }) => problems),
  ];
}

function* oldEtcd(host: ObservedHost, probe: HostProbe | undefined): Generator<Problem> {
  const etcd = packageVersion(host.facts, 'etcd-server') ?? probe?.candidates?.get('etcd-server') ?? '';
  if (host.roles.includes('etcd') && /^3\.[0-3]\./.test(etcd))
    yield SETUP_ERRORS.packageUnavailable({
      host: hostLabel(host),
      name: 'etcd-server 3.4 or later',
      detail: `it has only ${etcd}`,
    });
}

function* existingEtcdProblems(host: ObservedHost, { spec, probes }: Preflight): Generator<Problem> {
  const blocked = probes.get(host.address)?.blocked ?? [];
  const endpoints = spec.existingEtcd?.hosts ?? [];
  if (endpoints.length > 0 && blocked.filter(({ mustListen }) => mustListen).length === endpoints.length)
    yield SETUP_ERRORS.etcdUnreachable({ host: hostLabel(host), endpoints: endpoints.join(', ') });
}

/** This machine counts too, because it dates the certificates. */
function* clockProblems({ observation, probes }: Preflight): Generator<Problem> {
  const clocks = [
    ...observation.hosts.map((host) => ({
      label: hostLabel(host),
      offset: probes.get(host.address)?.clockOffsetMs ?? ([-Infinity, Infinity] as const),
    })),
    { label: 'the machine that runs kornakctl', offset: [-60_000, 60_000] as const },
  ];
  const ahead = clocks.reduce((a, b) => (b.offset[0] > a.offset[0] ? b : a));
  const behind = clocks.reduce((a, b) => (b.offset[1] < a.offset[1] ? b : a));
  const skewMs = ahead.offset[0] - behind.offset[1];
  if (skewMs > CLOCK_SKEW_MAX_MS)
    yield SETUP_ERRORS.clockSkew({ host: ahead.label, other: behind.label, seconds: Math.floor(skewMs / 1000) });
}

function parameterProblems({ spec, observation }: Preflight): readonly Problem[] {
  const host = observation.hosts.find(({ facts }) => facts.parameters.size > 0);
  return host === undefined ? [] : [...misspelledParameters(host, spec, [...host.facts.parameters.keys()])];
}

/**
 * `known` has the host's parameters in lower case. PostgreSQL does not describe its rarest parameters, so only a name that resembles
 * a known one counts as misspelled.
 */
export function* misspelledParameters(host: Host, spec: ClusterSpec, known: readonly string[]): Generator<Problem> {
  for (const name of Object.keys(spec.postgres.parameters)) {
    const near = name.includes('.') || known.includes(name.toLowerCase()) ? undefined : nearestName(name, known);
    if (near !== undefined) yield SETUP_ERRORS.unknownParameter({ host: hostLabel(host), name, near });
  }
}
