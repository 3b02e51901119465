// A change of postgresql.version. The nodes' data says which version the cluster runs, because an operator can also upgrade it, undo
// that, or restore an older backup without setup.
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import type { Problem } from '../../errors/problem.ts';
import { type ClusterSpec, hostsWith } from '../cluster-file/cluster-spec.ts';
import { isReady, leaderOf, type Observation, type ObservedHost, ownData } from '../observe/facts.ts';
import { forVersion } from '../render/host-setup.ts';
import type { Action } from './step.ts';

export interface VersionChange {
  readonly from: number;
  readonly to: number;
}

/** The options that `setup apply` shares with `kornakctl upgrade`. */
export interface UpgradeChoices {
  readonly keep?: string | undefined;
  readonly reindexFirst?: boolean | undefined;
  readonly reindexLater?: boolean | undefined;
  readonly acceptStale?: boolean | undefined;
  readonly disableSubscriptions?: boolean | undefined;
}

export function upgradeFlags(choices: UpgradeChoices = {}): readonly string[] {
  return [
    ...(choices.keep === undefined ? [] : ['--keep', choices.keep]),
    choices.reindexFirst === true && '--reindex-first',
    choices.reindexLater === true && '--reindex-later',
    choices.acceptStale === true && '--accept-stale',
    choices.disableSubscriptions === true && '--disable-subscriptions',
  ].filter((flag) => flag !== false);
}

/** The version of the primary, or else the one that all running nodes, or all nodes, have. Undefined if no host shows any data. */
export function runningVersion({
  hosts,
  leaving,
  cluster,
}: Pick<Observation, 'hosts' | 'leaving'> & Partial<Observation>): number | undefined {
  const nodes = [...hosts, ...leaving].filter(({ facts }) => ownData(facts)?.version !== undefined);
  const leader = nodes.filter(({ name }) => name === leaderOf(cluster?.members ?? [])?.name);
  const running = nodes.filter(({ facts }) => ownData(facts)?.isRunning);
  const judges = [leader, running].find(({ length }) => length > 0) ?? nodes;
  const [version, other] = new Set(judges.map(({ facts }) => ownData(facts)?.version));
  return other === undefined ? version : nodes[0]?.facts?.manifest?.fixed['postgresql.version'];
}

/** Such a node has another system identifier than the cluster. Its agent keeps that data, or moves it aside. */
export function hasMissedUpgrade({ facts }: ObservedHost, observation: Observation): boolean {
  const version = ownData(facts)?.version;
  return version !== undefined && version !== runningVersion(observation);
}

/** Only a version that the file states is a request. */
export function versionChange(spec: ClusterSpec, observation: Observation): VersionChange | undefined {
  const from = runningVersion(observation);
  const to = spec.postgres.version;
  return from === undefined || to === undefined || from === to ? undefined : { from, to };
}

export function versionChangeProblems(spec: ClusterSpec, observation: Observation): readonly Problem[] {
  const change = versionChange(spec, observation);
  const [reason, remedy] = (change && obstacleTo(change, spec, observation)) ?? [];
  return change && reason && remedy ? [SETUP_ERRORS.versionChange({ ...change, reason, remedy })] : [];
}

function obstacleTo(
  { from, to }: VersionChange,
  spec: ClusterSpec,
  { hosts, leaving, cluster }: Observation,
): readonly [reason: string, remedy: string] | undefined {
  const setBack = `set postgresql.version to ${from}`;
  if (to < from)
    return ['it only upgrades', `${setBack}, or first go back with "kornakctl upgrade --undo" or a restore`];
  if (hosts.length < spec.hosts.length)
    return [
      '--local cannot see the other hosts',
      `install postgresql-${to} on every node, run "kornakctl upgrade --to ${to}", and apply the file again`,
    ];
  const nodes = hostsWith('database', hosts);
  const members = cluster?.members ?? [];
  const removed = [...leaving, ...members.filter(({ name }) => !nodes.some((node) => node.name === name))][0];
  if (removed !== undefined)
    return [`the file also removes ${removed.name}`, `${setBack}, and apply that change first`];
  const late = nodes.find(({ name }) => !members.some((member) => member.name === name && isReady(member)));
  return (
    late && [`${late.name} is neither the primary nor a streaming replica`, `${setBack} until all nodes are healthy`]
  );
}

/** The packages that give `version` the extensions and languages that the node's own version has. */
export function extensionPackages({ facts }: ObservedHost, version: number): readonly string[] {
  const from = ownData(facts)?.version ?? version;
  return [...facts.packages.keys()]
    .filter((name) => from < version && forVersion(name, from) === name)
    .map((name) => forVersion(name, version))
    .filter((name) => !facts.packages.has(name));
}

/** One that apt does not have is left out. The upgrade refuses if a database needs it. */
export function extensionActions(
  host: ObservedHost,
  version: number,
  available: ReadonlyMap<string, string> | undefined,
): readonly Action[] {
  const packages = extensionPackages(host, version).filter((name) => available?.has(name));
  return packages.length === 0 ? [] : [{ kind: 'install', packages, packageFile: undefined }];
}

export function upgradeNotes(
  change: VersionChange,
  { backup }: ClusterSpec,
  keep: string | undefined,
): readonly string[] {
  return [
    "The upgrade's checks and its expected downtime are shown after the packages are installed, and before anything stops.",
    keep === undefined
      ? `Once PostgreSQL ${change.to} has started, only a backup leads back to ${change.from}. With --keep, a replica stays on ${change.from} as a way back.`
      : `${keep} stays stopped on PostgreSQL ${change.from}, and cannot take over, until you run "kornakctl upgrade --finish" or "--undo".`,
    'Standby clusters, and other standbys that are not nodes, must be cloned again after the upgrade.',
    ...(backup === undefined
      ? ['The file configures no backups. An archive_command of your own must keep the WAL of each version apart.']
      : []),
  ];
}
