// What an update reads from the hosts. It keeps no progress file: the packages and the running processes show what is left to do.
import { NEAR_BYTES } from '../../client/operations/await-spare.ts';
import { readFacts } from '../../client/planned-work/facts.ts';
import { readDiagnosis } from '../../client/planned-work/findings.ts';
import { tryRead } from '../../client/read-cluster.ts';
import { updatingNode } from '../../core/operations/host-update.ts';
import { UPDATE_PATHS } from '../../system/pending-updates.ts';
import { shellFile } from '../../system/shell-file.ts';
import type { ApplyContext } from '../apply/step-runner.ts';
import { type ClusterSpec, type Host, hostsWith } from '../cluster-file/cluster-spec.ts';
import { membersScript, parseMembers } from '../observe/etcd-members.ts';
import { linesOf, parseSections, sectionsScript } from '../observe/host-facts.ts';
import { column, nodeClient, primarySql, type Servers, serversOf } from '../observe/node-access.ts';
import { answerOf, firstAnswer, outputOf } from '../observe/observe.ts';
import { tryCall, valueOf } from '../remote/call-host.ts';
import { defineCall } from '../remote/call.ts';
import { script } from '../remote/script.ts';
import { SERVICES } from '../remote/services.ts';
import { type Unit, UNITS } from '../render/layout.ts';
import type { FixedSettings } from '../render/manifest.ts';
import { type Health, withinSpec } from './host-verdict.ts';
import { type Machine, machineOf } from './machine.ts';
import { compareVersions, type PackageState, type Program } from './packages.ts';

export interface Software {
  readonly packages: ReadonlyMap<string, PackageState>;
  /** The services that run a program that has since been replaced on disk. */
  readonly outdated: readonly string[];
  /** Includes a service that keeps crashing at its start. */
  readonly inactive: readonly string[];
  readonly isRebootDue: boolean;
  readonly hasFreshLists: boolean;
}

export type UpdateContext = Pick<ApplyContext, 'spec' | 'fixed' | 'shellFor'>;

/** An empty file on each host that an update has yet to reboot. The reboot itself removes it. */
export const REBOOT_DUE = '/run/kornak-setup.reboot';

const APT_MS = 1_200_000;

/** A replica is behind if commits would wait long for it. Its replay does not matter until a switchover, which waits for that. */
const PRIMARY_SQL = `SELECT json_build_object('standbyNames', current_setting('synchronous_standby_names'),
  'behind', ARRAY(SELECT application_name FROM pg_stat_replication
    WHERE pg_current_wal_flush_lsn() - flush_lsn > ${NEAR_BYTES} AND (flush_lag < '1 s') IS NOT TRUE))`;

type Replication = Omit<Health, 'etcd' | 'routed'>;

/** What is known if no node can read etcd. */
export const UNREAD: Replication = { members: [], config: undefined, behind: [], findings: [], primary: undefined };

/** Reads the facts for the verdict. Undefined if the node cannot read etcd. */
export const READ_REPLICATION = defineCall({
  name: 'read the state of replication',
  async run({ asksDoctor, ...servers }: Servers & { readonly asksDoctor: boolean }): Promise<Replication | undefined> {
    const client = await nodeClient();
    const first = await tryRead(client.cluster, client);
    if ('why' in first) return undefined;
    // Doctor takes seconds, so the rest is read after it.
    const diagnosis = asksDoctor ? await readDiagnosis(first.view, client) : undefined;
    const reading = asksDoctor ? await tryRead(client.cluster, client) : first;
    if ('why' in reading) return undefined;
    const rows = primarySql(servers).then((sql) =>
      column<{ standbyNames: string; behind: string[] }>(sql, PRIMARY_SQL),
    );
    const [facts, [primary]] = await Promise.all([readFacts(reading.view, client), rows.catch(() => [])]);
    const updating = updatingNode(await client.dcs.operations(client.cluster).list(), Date.now());
    return { ...facts, ...diagnosis, behind: primary?.behind ?? [], primary, updating };
  },
});

/** Reads the cluster over SSH. A host that does not answer counts as down. */
export async function readHealth({ spec, fixed, shellFor }: UpdateContext, asksDoctor = true): Promise<Health> {
  const ask = (host: Host, command: string): Promise<string> => answerOf(shellFor(host), command);
  const nodes = hostsWith('database', spec.hosts);
  const request = { ...serversOf({ nodes, fixed }), asksDoctor };
  const [etcd, cluster, ...routed] = await Promise.all([
    firstAnswer(hostsWith('etcd', spec.hosts), async (host) =>
      parseMembers(await ask(host, membersScript([host.address]))),
    ),
    firstAnswer(nodes, async (host) => valueOf(await tryCall({ host, shellFor }, READ_REPLICATION, request))),
    ...hostsWith('proxy', spec.hosts).map(async (host) =>
      (await ask(host, routedScript(spec))) === '' ? [] : [host.name],
    ),
  ]);
  return withinSpec(spec, { ...(cluster ?? UNREAD), etcd, routed: routed.flat() });
}

/** Prints something only on a proxy host that can take clients. */
export function routedScript({ proxy }: ClusterSpec): string {
  const units = [UNITS.router, ...(proxy.virtualIp === undefined ? [] : [UNITS.keepalived])];
  const hasRoute = `has_route ${proxy.statsPort} ${proxy.poolPort} 2`;
  return `${shellFile('setup/render/route.sh')}[ -z "$(${inactiveScript(units)})" ] && ${hasRoute} && echo yes`;
}

/** Prints those of the units that are not active. */
export function inactiveScript(units: readonly Unit[]): string {
  return [':', ...units.map((unit) => `[ "$(${SERVICES.activeState(unit)})" = active ] || echo ${unit}`)].join('\n');
}

/** Prints the units that run an executable of these programs that is no longer the one on disk. */
export function outdatedScript(programs: readonly Program[], fixed: FixedSettings): string {
  const pairs = programs.flatMap(({ name, units }) => units.map((unit) => `${name}:${unit}`));
  return script('update/outdated.sh', fixed['postgresql.data_dir'], ...pairs);
}

/** Refreshes apt's package lists, and changes nothing else. */
export async function readSoftware(
  host: Host,
  programs: readonly Program[],
  context: UpdateContext,
): Promise<Software> {
  const names = programs.flatMap((program) => program.packages);
  const packages = script('update/packages.sh', REBOOT_DUE, ...names);
  const services = sectionsScript({
    outdated: outdatedScript(programs, context.fixed),
    inactive: inactiveScript(Object.values(UNITS)),
  });
  return parseSoftware(await outputOf(host, `${packages}\n${services}`, context, APT_MS));
}

/** Call it after `readSoftware`, which refreshes the package lists. */
export async function readMachine(host: Host, context: UpdateContext): Promise<Machine> {
  const markers = [REBOOT_DUE, UPDATE_PATHS.rebootRequired, UPDATE_PATHS.rebootSince];
  return parseMachine(await outputOf(host, script('update/machine.sh', ...markers), context, APT_MS));
}

export function parseMachine(output: string): Machine {
  return machineOf(parseSections(output), parseSoftware(output).packages);
}

export function parseSoftware(output: string): Software {
  const section = parseSections(output);
  const policies = section('policy').split(/^(?=\S)/m);
  const packages = linesOf(section('installed')).flatMap((line) => {
    const [name = '', installed = '', want, status = ''] = line.split(' ');
    if (['not-installed', 'config-files'].includes(status)) return [];
    const offered = allowedVersions(policies.find((text) => text.startsWith(`${name}:`)) ?? '');
    return [[name, { installed, isConfigured: status === 'installed', isHeld: want === 'hold', ...offered }] as const];
  });
  return {
    packages: new Map(packages),
    outdated: linesOf(section('outdated')),
    inactive: linesOf(section('inactive')),
    isRebootDue: section('reboot') !== '',
    hasFreshLists: section('lists') === 'fresh',
  };
}

/** A version above apt's candidate is from backports, or is excluded by a pin. One with a negative priority is forbidden. */
function allowedVersions(policy: string): Pick<PackageState, 'available' | 'phased'> {
  const candidate = /^ +Candidate: (\d\S*)$/m.exec(policy)?.[1];
  const versions = [...policy.matchAll(/^ (?:\*{3}| {3}) (\S+) \d+( \(phased \d+%\))?$/gm)]
    .map(([, version = '', mark]) => ({ version, isPhased: mark !== undefined }))
    .filter(({ version }) => candidate !== undefined && compareVersions(version, candidate) <= 0);
  const phased = versions.flatMap(({ version, isPhased }) => (isPhased ? version : []));
  const available = versions.flatMap(({ version, isPhased }) => (isPhased ? [] : version));
  return { available, ...(phased.length > 0 && { phased }) };
}
