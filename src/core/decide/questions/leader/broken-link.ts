// Detects a primary whose own network link loses WAL while small packets still pass (docs/adr/0042). The evidence is TCP
// retransmission. A standby with a stalled disk or no CPU does not cause that, because its kernel still acknowledges packets.
import type { ClusterView, Member } from '../../../model/cluster.ts';
import { needsReindex } from '../../../model/fitness.ts';
import type { PrimaryStatus, Sender } from '../../../model/local-postgres.ts';
import type { LinkDoubt } from '../../../model/memory/server.ts';
import { known } from '../../../model/seen.ts';
import { isNeverLeader } from '../../../model/tags.ts';
import { isSameName } from '../../../sync/sync-names.ts';
import { waitsForStandby } from '../../../model/waiting-commits.ts';
import type { Context } from '../../context/context.ts';

/** With one standby, nothing shows at which end the fault is. */
export const STANDBYS_MIN = 2;
/** The fault must last for `health_timeout`, and at least this long. */
const LASTS_MS_MIN = 5_000;
/** A retransmission has failed if it is still unanswered after this time. */
const UNANSWERED_MS = 900;
/** For this long, a leader does not resign unless its predecessor has rejoined. */
const SUCCESSOR_MS = 600_000;

/** The members' replication connections, if all of them are losing packets. */
function losingSenders({ senders }: PrimaryStatus, { members }: ClusterView): readonly Sender[] {
  const own = senders.filter((sender) => members.some(({ name }) => isSameName(name, sender.name)));
  const areLosing = own.every(({ retransmissions = 0 }) => retransmissions > 0);
  return areLosing && new Set(own.map(({ name }) => name)).size >= STANDBYS_MIN ? own : [];
}

export function mayResign(
  { config, paused, mem, obs, me }: Context,
  primary: PrimaryStatus,
  view: ClusterView,
): boolean {
  if (paused || !config.failoverOnCrash || mem.switchover !== undefined || obs.unsettled.has('sync')) return false;
  return view.sync.value.leader === me && waitsForStandby(primary.sync.synchronousCommit);
}

/** If every link is broken, a predecessor that resigned cannot be rewound, and another change of leader would not help. */
function mayRepeatResignation({ mem: { link }, held, nowMs }: Context, senders: readonly Sender[]): boolean {
  const { predecessor } = link;
  if (predecessor === undefined || nowMs - (held?.takenMs ?? nowMs) >= SUCCESSOR_MS) return false;
  return !senders.some(({ name, state }) => state === 'streaming' && isSameName(name, predecessor));
}

export function healthyVoters({ members, sync }: ClusterView): readonly Member[] {
  return members.filter(
    ({ name, data }) =>
      sync.value.voters.some((voter) => isSameName(voter, name)) &&
      data.state === 'running' &&
      data.kornak?.unfit === undefined,
  );
}

/** A TLS handshake needs large packets too, so an accepted connection has to be enough. */
export function answers({ obs, primary }: Context, name: string): boolean {
  const answer = obs.peers.get(name);
  if (answer?.kind !== 'seen') return answer?.wasConnected === true;
  return answer.value.state === 'running' && answer.value.timeline === primary?.timeline;
}

/** It has answered, or has not been asked yet. */
export function mayAnswer(ctx: Context, name: string): boolean {
  return !ctx.obs.peers.has(name) || answers(ctx, name);
}

/** A member that these voters could elect. */
export function successorAmong({ obs }: Context, view: ClusterView, voters: readonly Member[]): string | undefined {
  if (voters.length <= view.sync.value.quorum) return undefined;
  return voters.find(({ name, data }) => {
    const answer = obs.peers.get(name);
    return (
      data.kornak !== undefined &&
      !isNeverLeader(data.tags) &&
      !needsReindex(data) &&
      (answer && known(answer))?.watchdogFailed !== true
    );
  })?.name;
}

function isSameStall(before: readonly Sender[], now: readonly Sender[]): boolean {
  return (
    before.length === now.length &&
    now.every(({ name, writeLsn }, at) => before[at]?.name === name && before[at].writeLsn === writeLsn)
  );
}

/** After a complete outage, TCP may wait for many seconds before it tries again. Only a later attempt shows that the fault remains. */
function continued(before: LinkDoubt, senders: readonly Sender[], nowMs: number): LinkDoubt {
  const hasRetried = senders.every(
    ({ retransmissions = 0 }, at) => retransmissions > (before.senders[at]?.retransmissions ?? 0),
  );
  return { ...before, retriedMs: before.retriedMs ?? (hasRetried ? nowMs : undefined) };
}

export function linkDoubtOf(ctx: Context, primary: PrimaryStatus, view: ClusterView): LinkDoubt | undefined {
  const senders = losingSenders(primary, view);
  if (senders.length === 0 || !mayResign(ctx, primary, view) || mayRepeatResignation(ctx, senders)) return undefined;
  const answering = healthyVoters(view).filter(({ name }) => answers(ctx, name));
  const successor = successorAmong(ctx, view, answering);
  const before = ctx.mem.link.doubt;
  if (successor !== undefined && before?.successor !== undefined && isSameStall(before.senders, senders))
    return { ...continued(before, senders, ctx.nowMs), successor };
  return { successor, senders, sinceMs: ctx.nowMs, retriedMs: undefined };
}

/** The leader may be about to resign. Removing its standbys from /sync would leave no member that can take over. */
export function needsItsVoters(ctx: Context): boolean {
  const { doubt, view } = ctx.mem.link;
  if (doubt === undefined || view === undefined) return false;
  const possible = healthyVoters(view).filter(({ name }) => mayAnswer(ctx, name));
  return successorAmong(ctx, view, possible) !== undefined;
}

/** Defined once the fault has lasted. */
export function brokenLink({
  mem,
  held,
  nowMs,
  config,
}: Context): { readonly successor: string; readonly standbys: readonly string[] } | undefined {
  const { doubt } = mem.link;
  if (doubt?.successor === undefined || held === undefined) return undefined;
  if (nowMs - doubt.sinceMs < Math.max(config.healthTimeoutMs, LASTS_MS_MIN)) return undefined;
  if (nowMs - (doubt.retriedMs ?? nowMs) < UNANSWERED_MS) return undefined;
  return { successor: doubt.successor, standbys: doubt.senders.map(({ name }) => name) };
}
