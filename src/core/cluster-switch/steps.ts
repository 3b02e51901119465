// The next step of a switchover between two clusters. It follows from their two records, so any process can continue the work.
// The target's record decides the outcome, and the source's record only ever follows it.
import { CLUSTER_SWITCH_ERRORS } from '../../errors/cluster-switch.ts';
import type { Problem } from '../../errors/problem.ts';
import { upstreamOf } from '../topology/upstream.ts';
import { type ClusterSwitch, switchOf, unfinishedSwitch, withStandbySection } from '../model/cluster-switch.ts';
import type { ClusterView } from '../model/cluster.ts';
import type { JsonRecord } from '../basics/json-record.ts';
import { comparePositions, type WalPosition } from '../model/lsn.ts';
import { withPermanentSlot } from '../settings/slot-settings.ts';
import type { SwitchReport } from './report.ts';
import {
  addressOf,
  leaderReport,
  type Pair,
  primaryOf,
  type Side,
  slotIn,
  unawareMember,
  whyUnprotected,
} from './review.ts';

/**
 * One transaction, conditional on the record, /config, the leader lock and the term in `view`. It always writes /config: every attempt
 * to acquire the leader lock compares that key, so none that was decided under the previous record can succeed.
 */
export interface SwitchWrite {
  readonly view: ClusterView;
  readonly record: ClusterSwitch;
  readonly config: JsonRecord;
}

export type SwitchStep =
  | ({ readonly kind: 'write' } & SwitchWrite)
  /** `isCancellable`: a reason to cancel would end the wait. */
  | { readonly kind: 'wait'; readonly what: string; readonly isCancellable: boolean }
  | { readonly kind: 'refuse'; readonly problem: Problem }
  /** Both records have their last phase. */
  | { readonly kind: 'end'; readonly record: ClusterSwitch };

interface Recorded extends Side {
  readonly record: ClusterSwitch;
}

function wait(what: string, isCancellable = true): SwitchStep {
  return { kind: 'wait', what, isCancellable };
}

function write({ view, label }: Side, record: ClusterSwitch): SwitchStep {
  const { value } = view.config;
  if (value === undefined) return wait(`a valid dynamic configuration in ${label}`, false);
  return { kind: 'write', view, record, config: withSlots(withStandbySection(value.raw, record), view, record) };
}

/** A permanent slot that is no longer used would retain WAL forever. */
function withSlots(
  config: JsonRecord,
  view: ClusterView,
  { role, phase, addedSlot, forward }: ClusterSwitch,
): JsonRecord {
  if (role === 'target')
    return addedSlot === undefined ? config : withPermanentSlot(config, addedSlot, phase !== 'cancelled');
  const name = slotIn(forward);
  if (phase !== 'done' || name === undefined) return config;
  const slot = view.config.value?.permanentSlots[name];
  return slot?.kind === 'physical' && slot.clusterType === undefined ? withPermanentSlot(config, name, false) : config;
}

function cancel(side: Recorded, reason: string | undefined): SwitchStep {
  return write(side, { ...side.record, phase: 'cancelled', catchUp: undefined, reason });
}

function recorded(side: Side, id: string): Recorded | undefined {
  const record = switchOf(side.view);
  return record?.id === id ? { ...side, record } : undefined;
}

/** The leader's report, once it has acted on the current record. */
export function settledLeader(side: Side): SwitchReport | undefined {
  const report = leaderReport(side);
  return report?.revision === side.view.clusterSwitch?.revision && report?.isBusy === false ? report : undefined;
}

/** `reason` asks to cancel the switchover, if that is still safe. */
export function nextStep(pair: Pair, intent: ClusterSwitch, reason: string | undefined): SwitchStep {
  const source = recorded(pair.source, intent.id);
  const target = recorded(pair.target, intent.id);
  if (source === undefined) return prepare(pair, intent, reason);
  if (target === undefined) return wrongCluster(pair.target, intent);
  const both = { source, target };
  if (unfinishedSwitch(target.view) === undefined) return followOutcome(both);
  if (target.record.phase === 'promoting') return confirmPromotion(both, reason);
  if (unfinishedSwitch(source.view) === undefined) return cancel(target, `it was abandoned in ${source.label}`);
  const [objection = reason] = whyUnprotected(source) ?? whyUnprotected(target) ?? [];
  if (objection !== undefined) return cancel(target, objection);
  return source.record.phase === 'prepared' ? demote(source) : promote(both);
}

function wrongCluster({ label }: Side, { source, target }: ClusterSwitch): SwitchStep {
  return { kind: 'refuse', problem: CLUSTER_SWITCH_ERRORS.wrongCluster({ other: label, source, target }) };
}

/** The target comes first, so a source with a record always has a target with one. */
function prepare(pair: Pair, intent: ClusterSwitch, reason: string | undefined): SwitchStep {
  const target = recorded(pair.target, intent.id);
  const role = target === undefined ? 'target' : 'source';
  const objection = reason ?? whyNotPrepared(pair[role], role);
  if (target?.record.phase === 'cancelled') return { kind: 'end', record: target.record };
  if (target !== undefined && target.record.phase !== 'prepared') return wrongCluster(pair.source, intent);
  if (objection === undefined) return write(pair[role], { ...intent, role, phase: 'prepared' });
  if (target !== undefined) return cancel(target, objection);
  return { kind: 'end', record: { ...intent, phase: 'cancelled', reason: objection } };
}

/** The first record fixes the role of its cluster, and must not change it. */
function whyNotPrepared({ view, label }: Side, role: ClusterSwitch['role']): string | undefined {
  if (unfinishedSwitch(view) !== undefined) return `another switchover has begun in ${label}`;
  const isStandby = view.config.value?.standbyCluster !== undefined;
  return isStandby === (role === 'target') ? undefined : `the role of ${label} has changed`;
}

function demote(source: Recorded): SwitchStep {
  if (settledLeader(source)?.isPrimary !== true) return wait(`a checkpoint on the primary of ${source.label}`);
  return write(source, { ...source.record, ...primaryOf(source), phase: 'demoted' });
}

/**
 * The member with the most WAL, once no member can write any more. That is the case when the leader runs as a standby: it has either
 * stopped its own primary, or replaced the primary by the rules of a failover.
 */
function endOfWal(source: Side): { readonly member: string; readonly final: WalPosition } | undefined {
  const leader = settledLeader(source);
  if (leader === undefined || [...source.reports.values()].some(({ isPrimary }) => isPrimary)) return undefined;
  let end = { member: source.view.leader?.name ?? '', final: leader.position };
  for (const [member, { position }] of [...source.reports].toSorted(([a], [b]) => (a < b ? -1 : 1)))
    if (position.timeline === end.final.timeline && position.lsn > end.final.lsn) end = { member, final: position };
  return end;
}

/** Without /sync, a failover may have left acknowledged commits on a former primary whose agent is still there to start it. */
function awaitsFormerPrimary({ view, reports, record: { primary } }: Recorded): boolean {
  const hasSuccessorAll = view.sync.value.leader !== undefined;
  return !hasSuccessorAll && !reports.has(primary) && view.members.some(({ name }) => name === primary);
}

function promote({ source, target }: Pair<Recorded>): SwitchStep {
  const end = endOfWal(source);
  if (end === undefined) return wait(`the primary of ${source.label} to stop`);
  if (awaitsFormerPrimary(source)) return wait(`${source.record.primary} of ${source.label} to report its last WAL`);
  const { final } = end;
  const leader = leaderReport(target);
  if (leader === undefined) return wait(`a running leader in ${target.label}`);
  if (leader.position.timeline === final.timeline && leader.replayedLsn >= final.lsn)
    return write(target, { ...target.record, phase: 'promoting', catchUp: undefined, final });
  const direct = comparePositions(leader.position, final) < 0 ? catchUpFrom(end.member, source, target) : undefined;
  return direct ?? wait(`${target.label} to replay the last WAL of ${source.label}`);
}

/** A list of hosts, or a proxy, leads only to a primary, and the source no longer has one. */
function catchUpFrom(member: string, { view }: Side, target: Recorded): SwitchStep | undefined {
  const upstream = upstreamOf(view.members.find(({ name }) => name === member)?.data.connUrl);
  const { primary_slot_name: _, ...section } = target.record.forward;
  const catchUp = { ...section, ...upstream };
  if (upstream === undefined || JSON.stringify(catchUp) === JSON.stringify(target.record.catchUp)) return undefined;
  return write(target, { ...target.record, catchUp });
}

/** A promotion needs a term that began after the record allowed it (rule C25). Patroni records no terms, but it writes /history. */
export function mayBePromoted(view: ClusterView): boolean {
  const { clusterSwitch, term, leader, history } = view;
  if (clusterSwitch?.value?.phase !== 'promoting') return false;
  const changed = Math.max(term.revision, leader?.term ?? 0, history.revision);
  return changed > clusterSwitch.revision || unawareMember(view) !== undefined || view.unguarded.length > 0;
}

/** The target has a primary, whose timeline forked at or after the source's final position. */
function hasTakenOver(target: Recorded): boolean {
  const { final } = target.record;
  const { history, term } = target.view;
  if (final === undefined || leaderReport(target)?.isPrimary !== true) return false;
  const fork = history.value?.find(({ timeline }) => timeline === final.timeline) ?? term.value?.from;
  return fork !== undefined && comparePositions(fork, final) >= 0;
}

function confirmPromotion({ source, target }: Pair<Recorded>, reason: string | undefined): SwitchStep {
  const { record, view, label } = target;
  if (source.record.phase === 'done') return write(target, { ...record, phase: 'done' });
  const isCancellable = !mayBePromoted(view);
  if (source.record.phase !== 'demoted')
    return isCancellable ? cancel(target, `it was abandoned in ${source.label}`) : abandonedIn(source, target);
  if (hasTakenOver(target)) return release({ source, target });
  if (isCancellable && reason !== undefined) return cancel(target, reason);
  return wait(`a primary in ${label} that has all WAL of ${source.label}`, isCancellable);
}

function release({ source, target }: Pair<Recorded>): SwitchStep {
  const reverse = { ...source.record.reverse, ...addressOf(target.view), ...source.record.address };
  return write(source, { ...source.record, phase: 'done', reverse, final: target.record.final });
}

function abandonedIn(other: Side, { label }: Side): SwitchStep {
  return { kind: 'refuse', problem: CLUSTER_SWITCH_ERRORS.abandoned({ other: other.label, cluster: label }) };
}

/** A cancelled record no longer prevents promote-cluster, and may be old. */
function wasPromotedByHand({ view, reports }: Side, { timeline }: ClusterSwitch): boolean {
  if (view.config.value?.standbyCluster === undefined || (view.term.value?.timeline ?? 0) > timeline) return true;
  return [...reports.values()].some(({ isPrimary, position }) => isPrimary || position.timeline > timeline);
}

function followOutcome({ source, target }: Pair<Recorded>): SwitchStep {
  const { phase, reason = `it was abandoned in ${target.label}` } = target.record;
  if (unfinishedSwitch(source.view) === undefined) return { kind: 'end', record: source.record };
  const isStandby = phase === 'cancelled' && !wasPromotedByHand(target, source.record);
  if (isStandby || source.record.phase === 'prepared') return cancel(source, reason);
  return phase === 'done' ? release({ source, target }) : abandonedIn(target, source);
}

/** Ends the switchover in one cluster, which keeps its current role. Undefined if there is none. */
export function abandonment(view: ClusterView): SwitchWrite | undefined {
  const unfinished = unfinishedSwitch(view);
  if (unfinished === undefined || view.config.raw === undefined) return undefined;
  const record = { ...unfinished, catchUp: undefined };
  const config = withSlots(withStandbySection(view.config.raw, record), view, { ...record, phase: 'cancelled' });
  return { view, config, record: { ...record, phase: 'abandoned' } };
}
