// The last lines of a plan: what it means for the operator. Everything that is removed is named. No secret appears.
import { locationOf } from '../../config/features/backup-repository.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { masked } from '../../core/settings/mask.ts';
import { type ClusterSpec, type Host, hostLabel, hostsWith, isSameHost } from '../cluster-file/cluster-spec.ts';
import { withSecrets } from '../cluster-file/feature-sections.ts';
import { repositoriesIn } from '../cluster-file/repositories.ts';
import { recipientLines } from '../cluster-file/secrets-section.ts';
import { leafPaths, pathsOf, valueAt, withoutPaths } from '../cluster-file/setting-paths.ts';
import type { Applied } from '../installed/applied-file.ts';
import { hasPendingRestart, type Observation, ownSystemId } from '../observe/facts.ts';
import { specDuring } from '../observe/rebuild-record.ts';
import { UNITS } from '../render/layout.ts';
import { certificateLines } from './certificate-lines.ts';
import { CACHE_WARMING, CHECKSUM_PASSES, protectionsAddedBy } from './protections.ts';
import type { Plan, Step } from './step.ts';

export interface SummaryInput {
  readonly spec: ClusterSpec;
  readonly observation: Observation;
  readonly applied: Applied;
}

/** Something that a cluster has. A part of a feature is not named if the entire feature comes or goes. */
interface Item {
  readonly name: string;
  readonly value?: unknown;
  readonly partOf?: string;
}

const BACKUPS = 'BACKUPS AND WAL ARCHIVING';
const ROLE_NAMES = { database: 'PostgreSQL', etcd: 'etcd', proxy: 'the proxies' };

export function planSummary({ stages, isComplete }: Plan, input: SummaryInput): readonly string[] {
  const { spec, observation } = input;
  const steps = stages.flatMap((stage) => stage.steps);
  if (steps.length === 0) return [];
  const hasData = [...observation.hosts, ...observation.leaving].some(({ facts }) => ownSystemId(facts) !== undefined);
  if (!hasData && isComplete && observation.hosts.length === spec.hosts.length && spec.adopt === undefined)
    return [
      `Creates a new, empty cluster on ${spec.hosts.map(({ name }) => name).join(', ')}.`,
      ...(spec.backup === undefined
        ? []
        : ['To restore an earlier cluster from its backups instead, add --from-backup.']),
    ];
  const lines = [
    ...(input.applied === 'unknown' ? ['The last applied file is unreadable, so this list may be incomplete.'] : []),
    ...changeLines(steps, input),
    ...certificateLines(steps, spec),
    ...serviceLines(steps, observation),
  ];
  return lines.length > 0 ? lines : ['Updates files on the hosts.'];
}

function changeLines(steps: readonly Step[], { spec, applied, observation }: SummaryInput): readonly string[] {
  const previous = typeof applied === 'object' ? specDuring(applied.spec, spec.rebuild) : spec;
  const before = itemsOf(previous);
  const after = itemsOf(spec);
  const changed = after.filter(({ name, value }) =>
    before.some((old) => old.name === name && JSON.stringify(old.value) !== JSON.stringify(value)),
  );
  const settings = steps.flatMap((step) =>
    step.kind === 'editConfig'
      ? leafPaths(step.patch).map((path) => ({
          name: path.at(-1) ?? '',
          isRemoved: valueAt(step.patch, path) === null,
        }))
      : [],
  );
  const hosts = observation.hosts.map((host) => ({
    host,
    old: host.facts.manifest?.hosts.find((each) => isSameHost(each, host)),
  }));
  const isExact = typeof applied === 'object' && !applied.isReconstructed;
  return [
    ...line('Removes', [
      ...observation.leaving.map((host) => `host ${hostLabel(host)}`),
      ...hosts.flatMap(({ host, old = host }) => rolesOnlyIn(old, host)),
      ...onlyIn(before, after),
      ...settings.filter(({ isRemoved }) => isRemoved).map(({ name }) => `the setting ${name}`),
    ]),
    ...line('Keeps, but no longer manages', isExact ? onlyIn(objectsOf(previous), objectsOf(spec)) : []),
    ...line('Adds', [
      ...hosts.flatMap(({ host, old }) => (old === undefined ? `host ${hostLabel(host)}` : rolesOnlyIn(host, old))),
      ...onlyIn(after, before),
      ...steps.flatMap(createdBy),
      ...steps.flatMap(protectionsAddedBy),
    ]),
    ...line('Changes', [
      ...[...changed, ...settings.filter(({ isRemoved }) => !isRemoved)].map(({ name }) => name),
      ...steps.flatMap(changedBy),
    ]),
    ...recipientLines(previous.recipients, spec.recipients),
  ];
}

function line(verb: string, names: readonly string[]): readonly string[] {
  return names.length === 0 ? [] : [`${verb}: ${[...new Set(names)].join(', ')}.`];
}

function rolesOnlyIn({ name, roles }: Host, other: Host): readonly string[] {
  return roles.filter((role) => !other.roles.includes(role)).map((role) => `${ROLE_NAMES[role]} on ${name}`);
}

function onlyIn(items: readonly Item[], others: readonly Item[]): readonly string[] {
  const names = new Set(others.map(({ name }) => name));
  return items
    .filter(({ name, partOf }) => !names.has(name) && (partOf === undefined || names.has(partOf)))
    .map(({ name }) => name);
}

function named(kind: string, names: readonly string[]): readonly Item[] {
  return names.map((name) => ({ name: `${kind} ${name}` }));
}

function settingsIn(key: string, section: JsonRecord = {}): readonly Item[] {
  const map = withSecrets(section, () => '');
  return leafPaths(map).map((path) => ({ name: [key, ...path].join('.'), value: valueAt(map, path) }));
}

function feature<Section>(
  name: string,
  section: Section | undefined | false,
  partsOf: (section: Section) => readonly Item[] = () => [],
): readonly Item[] {
  if (section === undefined || section === false) return [];
  return [{ name }, ...partsOf(section).map((part) => ({ ...part, partOf: name }))];
}

function itemsOf(spec: ClusterSpec): readonly Item[] {
  const { proxy, watchdog, probe } = spec;
  const repositories = repositoriesIn(spec).map(locationOf);
  return [
    ...feature(BACKUPS, repositories.length > 0 && spec.backup, (backup) => [
      ...named('the repository', repositories),
      ...settingsIn('backup', withoutPaths(backup, pathsOf('repository', 'second.repository'))),
    ]),
    ...feature('alerts', spec.alerts, ({ channels, ...rest }) => [
      ...channelsIn(channels),
      ...settingsIn('alerts', rest),
    ]),
    ...feature('the dashboard', spec.dashboard, ({ users, port, hostNames }) => [
      ...users.map(({ name, role }) => ({ name: `dashboard user ${name}`, value: role })),
      ...named('the dashboard name', hostNames),
      { name: 'dashboard.port', value: port },
    ]),
    ...feature('the firewall', spec.firewall, ({ admins, publicPorts }) => [
      ...named('admin access from', admins),
      ...(publicPorts === undefined ? [] : [{ name: "the filter for other programs' ports", value: publicPorts }]),
    ]),
    ...feature(`the apt repository ${spec.apt.postgresql}`, spec.apt.postgresql),
    ...feature("Kornak's apt repository", spec.apt.kornak, (section) => settingsIn('apt.kornak', section)),
    ...feature('the watchdog', watchdog?.mode !== 'off' && watchdog, (value) => [{ name: 'watchdog', value }]),
    ...feature('the maintenance window', spec.window, (value) => [{ name: 'updates', value }]),
    ...feature('the client probe', probe?.['enabled'] !== false, () => settingsIn('probe', probe)),
    ...feature(CHECKSUM_PASSES, spec.checksums?.['enabled'] !== false, () => settingsIn('checksums', spec.checksums)),
    ...feature(CACHE_WARMING, spec.cache?.['warm'] !== false),
    ...feature('the proxies', hostsWith('proxy', spec.hosts).length > 0, () => [
      ...named(
        'port',
        [proxy.writePort, proxy.readPort, proxy.poolPort, proxy.statsPort, proxy.healthPort].map(String),
      ),
      ...feature('the gate', proxy.hasGate),
      ...feature('local reads', proxy.prefersLocalReads),
      ...settingsIn('proxy.pgbouncer', proxy.pgbouncer),
    ]),
    ...feature(`the virtual IP ${proxy.virtualIp}`, proxy.virtualIp),
    ...feature(`the load balancer ${proxy.loadBalancer}`, proxy.loadBalancer),
    ...named('the certificate name', proxy.names),
    { name: 'tls.certificate_days', value: spec.certificateDays },
    ...named('client access from', spec.clients),
    ...named(
      'the pg_hba line',
      spec.postgres.pgHba.map((text) => `"${masked(text)}"`),
    ),
    ...hostsWith('database', spec.hosts).flatMap(({ name, site, tags = {} }) =>
      settingsIn(`nodes.${name}`, { tags, ...(site !== undefined && { site }) }),
    ),
    ...settingsIn('log', spec.log),
    ...settingsIn('adopt.member', spec.adopt?.member),
  ];
}

function channelsIn(channels: unknown): readonly Item[] {
  const all = [channels].flat().filter(isRecord);
  const kinds = all.map((channel) => Object.keys(channel).find((key) => isRecord(channel[key])) ?? 'command');
  return all.map((channel, index) => {
    const number = kinds.slice(0, index + 1).filter((kind) => kind === kinds[index]).length;
    return {
      name: `alert channel ${kinds[index]}${number > 1 ? ` ${number}` : ''}`,
      value: withSecrets(channel, () => ''),
    };
  });
}

/** Setup never drops these. */
function objectsOf({ databases, users, extensions }: ClusterSpec): readonly Item[] {
  return [
    ...named('database', databases),
    ...named(
      'user',
      users.map(({ name }) => name),
    ),
    ...named(
      'extension',
      extensions.map(({ name }) => name),
    ),
  ];
}

function createdBy(step: Step): readonly string[] {
  if (step.kind === 'createDatabase') return [`database ${step.database}`];
  if (step.kind === 'createExtension') return [`extension ${step.name}`];
  return step.kind === 'createUser' ? [`user ${step.user.name}`] : [];
}

function changedBy(step: Step): readonly string[] {
  if (step.kind === 'alterUser') return [`user ${step.name} (${step.changes.map(({ shown }) => shown).join('; ')})`];
  const isRenewed =
    step.kind === 'files' && step.changes.some(({ path, before, after }) => before && after && path.endsWith('.crt'));
  return isRenewed ? ['certificates'] : [];
}

function* serviceLines(steps: readonly Step[], { cluster, hosts }: Observation): Generator<string> {
  const installed = new Set(hosts.filter(({ facts }) => facts.manifest !== undefined).map(({ name }) => name));
  const units = (kind: Step['kind']): readonly string[] =>
    steps.flatMap((step) =>
      step.kind === kind && 'unit' in step && installed.has(step.host.name) ? step.unit.replace('.service', '') : [],
    );
  yield* line('Starts', units('start'));
  yield* line('Restarts, one host at a time', units('restart'));
  const pending = cluster?.members.filter(hasPendingRestart) ?? [];
  yield* new Set(steps.flatMap(interruptionBy));
  if (pending.length === 0 || !steps.some(({ kind }) => kind === 'rollingRestart')) return;
  const reasons = pending.flatMap(({ data }) => Object.keys(data.pendingRestartReason ?? {}));
  const parameters = [...new Set(reasons)].toSorted().join(', ');
  yield `This carries out a restart that is already pending on ${pending.map(({ name }) => name).join(', ')}${parameters && `, for ${parameters}`}.`;
}

function interruptionBy(step: Step): readonly string[] {
  if (step.kind === 'majorUpgrade') return [`Stops the cluster to upgrade it to PostgreSQL ${step.to}.`];
  if (step.kind === 'suspend' && step.unit === UNITS.agent) return ['Stops PostgreSQL on all nodes.'];
  if (step.kind === 'switchover') return [`Switches over if ${step.host.name} is the primary.`];
  if (step.kind !== 'rollingRestart') return [];
  return [
    `Restarts PostgreSQL on one node at a time${step.parameters.length > 0 ? `, for ${step.parameters.join(', ')}` : ''}.`,
  ];
}
