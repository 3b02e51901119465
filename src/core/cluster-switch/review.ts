// Whether two clusters can exchange their roles, and how the source will follow the target.
import { CLUSTER_SWITCH_ERRORS } from '../../errors/cluster-switch.ts';
import type { Problem } from '../../errors/problem.ts';
import { upstreamOf } from '../topology/upstream.ts';
import { leaderMember } from '../layout/decode-cluster.ts';
import { slotNameOf } from '../basics/slot-name.ts';
import { holdingSetting, needsStandby } from '../model/alone.ts';
import { type ClusterSwitch, switchOf } from '../model/cluster-switch.ts';
import type { ClusterView } from '../model/cluster.ts';
import { isRecord, type JsonRecord } from '../basics/json-record.ts';
import { unfinishedRestore } from '../model/restore.ts';
import { isNeverLeader } from '../model/tags.ts';
import { decodeDynamicConfig, type DynamicConfig } from '../settings/dynamic-config.ts';
import type { SwitchReport } from './report.ts';

export interface Side {
  readonly name: string;
  /** For messages. It differs from the other cluster's even if their names are equal. */
  readonly label: string;
  readonly view: ClusterView;
  /** By member name. They were requested after `view` was read. */
  readonly reports: ReadonlyMap<string, SwitchReport>;
}

export interface Pair<Each = Side> {
  readonly source: Each;
  readonly target: Each;
}

type Obstacle = readonly [reason: string, remedy: string];

/** PostgreSQL truncates application_name to this length. */
const NAME_LENGTH_MAX = 63;
const EXPLAIN = 'run "kornakctl explain" in that cluster';

/** The leader's report, if it belongs to the current term. */
export function leaderReport({ view: { leader }, reports }: Side): SwitchReport | undefined {
  const report = leader && reports.get(leader.name);
  return report?.term === leader?.term ? report : undefined;
}

/** A Patroni member, which ignores the record, and obeys only /config. */
export function unawareMember({ members }: ClusterView): string | undefined {
  return members.find(({ data }) => data.kornak === undefined)?.name;
}

/** Why the cluster's agents cannot be relied on to enforce the record. */
export function whyUnprotected({ label, view }: Side): Obstacle | undefined {
  if (view.config.value === undefined)
    return [`${label} has no valid dynamic configuration`, 'correct it with "kornakctl edit-config"'];
  if (view.config.value.paused) return [`${label} is in maintenance mode`, 'run "kornakctl resume" in that cluster'];
  const marked = view.unguarded[0]?.name;
  const unaware = unawareMember(view);
  if (marked !== undefined) return [`${marked} of ${label} may be running as an unguarded primary`, 'start its agent'];
  if (unaware === undefined) return undefined;
  return [`${unaware} of ${label} runs Patroni`, `migrate ${unaware} to Kornak, or stop it`];
}

function whyUnsettled(side: Side): Obstacle | undefined {
  const { label, view } = side;
  if (unfinishedRestore(view) !== undefined)
    return [`${label} is being restored or upgraded`, 'finish that operation first'];
  if (view.failover.value !== undefined)
    return [`a change of leader is pending in ${label}`, 'wait for it, or cancel it with "kornakctl flush"'];
  return leaderReport(side) === undefined ? [`${label} has no running leader`, EXPLAIN] : undefined;
}

function whyNotPair({ source, target }: Pair): Obstacle | undefined {
  if (settingsOf(source).standbyCluster !== undefined)
    return [`${source.label} is a standby cluster`, 'run this command in the primary cluster'];
  if (settingsOf(target).standbyCluster === undefined)
    return ['it is not a standby cluster', 'check the file of --to-cluster'];
  const own = source.view.initialize.value;
  const other = target.view.initialize.value;
  if (own === other) return undefined;
  return [`its system identifier is ${other}, but that of ${source.label} is ${own}`, 'check the file of --to-cluster'];
}

/** A copy of the source that was promoted has the same system identifier, so the source must see the connection too. */
function whyNotStreaming({ source, target }: Pair): Obstacle | undefined {
  if (leaderReport(source)?.isPrimary !== true) return [`${source.label} has no primary`, EXPLAIN];
  const leader = target.view.leader?.name ?? '';
  const configured = settingsOf(target).standbyCluster?.applicationName;
  // The leader's own file may choose between the last two.
  const possible = [configured ?? [], leader, `${target.name}/${leader}`].flat();
  const names = new Set(possible.map((name) => name.slice(0, NAME_LENGTH_MAX)));
  const isConnected = [...source.reports.values()].some(({ senders }) => senders.some((name) => names.has(name)));
  if (isConnected && leaderReport(target)?.isStreaming === true) return undefined;
  return [`its leader ${leader} does not stream from a member of ${source.label}`, `check its standby_cluster.host`];
}

function whyNotWritable(target: Side): Obstacle | undefined {
  if (isNeverLeader(leaderMember(target.view)?.data.tags))
    return ['its leader is tagged so that it cannot be promoted', 'switch over within that cluster first'];
  const config = settingsAsPrimary(target);
  const hasReplica = [...target.reports.values()].some(({ term, isStreaming }) => term === undefined && isStreaming);
  if (!needsStandby(config) || hasReplica) return undefined;
  return [`it has no streaming replica, so ${holdingSetting(config)} would block all commits`, 'start a replica there'];
}

export function whyNotSwitchable(pair: Pair): Problem | undefined {
  const { source, target } = pair;
  const obstacle =
    whyUnprotected(source) ??
    whyUnprotected(target) ??
    whyNotPair(pair) ??
    whyUnsettled(source) ??
    whyUnsettled(target) ??
    whyNotStreaming(pair) ??
    whyNotWritable(target);
  return obstacle && CLUSTER_SWITCH_ERRORS.notReady({ target: target.label, reason: obstacle[0], remedy: obstacle[1] });
}

function settingsOf({ view }: Side): DynamicConfig {
  return view.config.value ?? decodeDynamicConfig({}).config;
}

function settingsAsPrimary(side: Side): DynamicConfig {
  return decodeDynamicConfig({ ...settingsOf(side).raw, standby_cluster: null }).config;
}

function sectionOf(side: Side): JsonRecord {
  const { standby_cluster: section } = settingsOf(side).raw;
  return isRecord(section) ? section : {};
}

/** The addresses of the members that may lead, the leader's first. */
export function serverAddresses(view: ClusterView): readonly { readonly host: string; readonly port: number }[] {
  const others = view.members.filter(({ name, data }) => name !== view.leader?.name && !isNeverLeader(data.tags));
  return [leaderMember(view), ...others].flatMap((member) => upstreamOf(member?.data.connUrl) ?? []);
}

/** `host` and `port` for following a cluster. Members on another port than the leader's are left out, because `--host` may replace the hosts. */
export function addressOf(view: ClusterView): JsonRecord {
  const all = serverAddresses(view);
  const port = all[0]?.port;
  const hosts = all.filter((each) => each.port === port).map(({ host }) => host);
  return port === undefined ? {} : { host: hosts.join(','), port };
}

/** The last record is either of the switchover to this cluster, or of a cancelled attempt to switch back. */
function earlierSection(last: ClusterSwitch | undefined, other: string): JsonRecord {
  if (last?.role === 'target') return last.source === other ? last.forward : {};
  return last?.target === other ? last.reverse : {};
}

/** The source gets back the settings with which it last followed the target, and uses a slot if the target uses one now. */
function reverseSection({ source, target }: Pair, address: JsonRecord): JsonRecord {
  const earlier = earlierSection(switchOf(source.view), target.name);
  const usesSlot = settingsOf(target).standbyCluster?.primarySlotName !== undefined && settingsOf(target).useSlots;
  const slot = usesSlot ? { primary_slot_name: slotNameOf(`cluster_${source.name}`) } : {};
  return { ...slot, ...earlier, ...sectionOf(source), ...addressOf(target.view), ...address };
}

export function slotIn(section: JsonRecord): string | undefined {
  return decodeDynamicConfig({ standby_cluster: section }).config.standbyCluster?.primarySlotName;
}

export function newSwitch(
  pair: Pair,
  given: Pick<ClusterSwitch, 'id' | 'address' | 'archive' | 'secondArchive'>,
): ClusterSwitch {
  const { source, target } = pair;
  const reverse = reverseSection(pair, given.address);
  const slot = slotIn(reverse);
  return {
    ...given,
    role: 'source',
    phase: 'prepared',
    source: source.name,
    target: target.name,
    systemId: source.view.initialize.value ?? '',
    ...primaryOf(source),
    forward: sectionOf(target),
    reverse,
    addedSlot: slot === undefined || Object.hasOwn(settingsOf(target).permanentSlots, slot) ? undefined : slot,
  };
}

export function primaryOf(source: Side): Pick<ClusterSwitch, 'primary' | 'timeline'> {
  return { primary: source.view.leader?.name ?? '', timeline: leaderReport(source)?.position.timeline ?? 0 };
}

export function switchWarnings({ source, target }: Pair, { address }: ClusterSwitch): readonly string[] {
  const warnings = [source, target].flatMap(absentMembers);
  if (settingsOf(source).synchronousMode !== 'off' && settingsAsPrimary(target).synchronousMode === 'off')
    warnings.push(`synchronous_mode is on in ${source.label}, but off in ${target.label}`);
  if (address['port'] === undefined && new Set(serverAddresses(target.view).map(({ port }) => port)).size > 1)
    warnings.push(
      `the members of ${target.label} use different ports, so a failover there will disconnect ${source.label}`,
    );
  return warnings;
}

function absentMembers({ label, view: { members, status }, reports }: Side): readonly string[] {
  const gone = status.retainSlots.filter((slot) => !members.some(({ name }) => slotNameOf(name) === slot));
  const silent = members.map(({ name }) => name).filter((name) => !reports.has(name));
  return [
    ...silent.map((name) => `${name} of ${label} does not report a running PostgreSQL`),
    ...gone.map((name) => `${name} of ${label} is down; if it has Patroni, do not start it now`),
  ];
}
