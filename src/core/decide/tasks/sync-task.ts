import { REPLICATION_ERRORS } from '../../../errors/replication.ts';
import { slotNameOf } from '../../basics/slot-name.ts';
import { containsName } from '../../election/sync-set.ts';
import { holdsCommits } from '../../model/alone.ts';
import type { Member, SyncState } from '../../model/cluster.ts';
import { drawbackOf } from '../../model/fitness.ts';
import type { Memory } from '../../model/memory.ts';
import { type LagWatch, NO_LAG, type VoterWatch } from '../../model/memory/sync.ts';
import type { Step } from '../../model/plan.ts';
import { allowsSite } from '../../model/sites.ts';
import { syncPriority } from '../../model/sync-tags.ts';
import { isNeverLeader } from '../../model/tags.ts';
import { isJudging } from '../../sync/failing-voters.ts';
import { isMeasuring, silentStandbys, watchLag } from '../../sync/laggards.ts';
import { chosenStandbys, planSync } from '../../sync/plan-sync.ts';
import { deadStandbys, noteStalls, type Stalls, suspects } from '../../sync/stalled.ts';
import { acknowledgingStandbys, type SyncMember } from '../../sync/standbys.ts';
import type { SyncInput, SyncMove } from '../../sync/sync-move.ts';
import { isSameName, parseSyncNames } from '../../sync/sync-names.ts';
import { settingsWith } from '../actions/settings.ts';
import type { Context } from '../context/context.ts';
import { LIMITS } from '../context/limits.ts';
import type { EventDraft } from '../context/ruling.ts';
import { needsItsVoters } from '../questions/leader/broken-link.ts';
import {
  isReplacingData,
  isStartingTogether,
  ownSitePolicy,
  runningOthers,
} from '../questions/members/sync-standbys.ts';
import { withLoadersLast } from '../questions/slots/copy-turn.ts';
import { isSwitchoverDue } from '../questions/switchover/due.ts';
import { expectsStandby, withRequiredStandby } from './required-standby.ts';
import { awaitReconnection } from './reconnecting.ts';
import type { Task, Leading } from './task.ts';
import { noteUnread, unreadEvents } from './unread-settings.ts';
import { removalEvents, votersNow } from './voter-watch.ts';

/** An outgoing voter stays for a replica that has at most this much WAL left to fetch. */
const CATCH_UP_BYTES = 256n * 2n ** 20n;
/** How long commits go on waiting for a stalled standby, so that /sync is not empty before its replacement has joined. */
const KEEP_STALLED_MS = 1_500;

/** If two member names map to the same slot name, their acknowledgements cannot be distinguished. */
function hasOwnSlot(ctx: Context, name: string): boolean {
  const slot = slotNameOf(name);
  return ctx.view?.members.filter((member) => slotNameOf(member.name) === slot).length === 1;
}

function syncMember({ name, data }: Member): SyncMember {
  const upstream = data.tags?.['replicatefrom'];
  return {
    name,
    site: data.site,
    priority: syncPriority(data.tags),
    nofailover: isNeverLeader(data.tags),
    drawback: drawbackOf(data),
    replicatefrom: typeof upstream === 'string' ? upstream : undefined,
  };
}

/** Just after a promotion, the previous term's running voters get a moment to connect before they are removed. */
function expectedBack({ ctx, held }: Leading, running: readonly Member[]): ReadonlySet<string> {
  if (isStartingTogether(ctx)) return new Set(running.map(({ name }) => name));
  if (ctx.nowMs - held.takenMs > LIMITS.reconnectMs) return new Set();
  return new Set(running.filter(({ data }) => data.role === 'replica').map(({ name }) => name));
}

/** A voter that delays commits is left out, so that tagging it `nosync` frees them at once. */
function outgoingVoters(ctx: Context, running: readonly Member[], stalls: Stalls): readonly Member[] {
  const { members = [], sync } = ctx.view ?? {};
  return members
    .filter((member) => !running.includes(member) && containsName(sync?.value.voters ?? [], member.name))
    .filter(({ data }) => data.role === 'replica' && ['running', 'creating replica'].includes(data.state))
    .filter(({ name, data }) => data.kornak?.unfit === undefined && hasOwnSlot(ctx, name))
    .filter(({ name }) => !containsName(suspects(stalls, ctx.nowMs), name));
}

/** No eligible standby acknowledges commits yet, but one has connected and soon will. */
function isSpareCatchingUp({ primary }: Leading, running: readonly Member[]): boolean {
  const senders = primary.senders.filter((sender) => running.some(({ name }) => isSameName(name, sender.name)));
  if (senders.some(({ state, flushLsn }) => state === 'streaming' && flushLsn !== undefined)) return false;
  return senders.some(
    ({ state, flushLsn = primary.flushLsn }) => state !== 'backup' && primary.flushLsn - flushLsn <= CATCH_UP_BYTES,
  );
}

function reloadOf({ ctx: { mem, nowMs }, primary }: Leading): SyncInput['reload'] {
  if (mem.syncNamesSetMs === undefined || (mem.syncNamesSet ?? '') === primary.sync.names) return undefined;
  return nowMs - mem.syncNamesSetMs < LIMITS.reloadMs ? 'pending' : 'overdue';
}

function inputOf(leadership: Leading, stalls: Stalls): SyncInput {
  const { ctx, primary } = leadership;
  const running = runningOthers(ctx).filter(({ name }) => hasOwnSlot(ctx, name));
  const outgoing = outgoingVoters(ctx, running, stalls).map(syncMember);
  const isStillNeeded = outgoing.length > 0 && isSpareCatchingUp(leadership, running);
  const sitePolicy = ownSitePolicy(ctx);
  const isLeaving = (member: Member): boolean => isReplacingData(member) || !allowsSite(sitePolicy, member.data.site);
  return {
    me: ctx.me,
    sync: ctx.view?.sync ?? { value: { leader: undefined, voters: [], quorum: 0 }, revision: 0 },
    primary,
    mode: ctx.config.synchronousMode,
    strict: holdsCommits(ctx.config, ctx.view),
    count: ctx.config.synchronousNodeCount,
    maximumLagBytes: ctx.config.maximumLagOnSyncnodeBytes,
    sitePolicy,
    members: [...running.map(syncMember), ...(isStillNeeded ? outgoing : [])],
    outgoing: isStillNeeded ? [] : outgoing,
    slotOf: (name) => (ctx.config.useSlots ? slotNameOf(name) : undefined),
    stalled: needsItsVoters(ctx) ? new Set() : deadStandbys(stalls),
    expected: expectedBack(leadership, running),
    leaving: new Set((ctx.view?.members ?? []).filter(isLeaving).map(({ name }) => name)),
    mark: ctx.mem.syncMark,
    unsettled: ctx.obs.unsettled.has('sync'),
    lastSet: ctx.mem.syncNamesSet,
    reload: reloadOf(leadership),
    checkpointRuns: ctx.obs.job?.job.kind === 'checkpoint',
  };
}

function lagNow({ ctx, held, primary }: Leading, input: SyncInput): LagWatch {
  if (input.mode === 'off') return NO_LAG;
  const { names, count } = parseSyncNames(primary.sync.names);
  const standbys = acknowledgingStandbys({ ...input, voters: [] });
  const before = ctx.mem.lagWatch.term === held.term ? ctx.mem.lagWatch : NO_LAG;
  // The checkpoint of a switchover can delay its candidate, which must stay in /sync.
  if (isSwitchoverDue(ctx)) return before;
  const watch = watchLag(before, {
    nowMs: ctx.nowMs,
    flushLsn: primary.flushLsn,
    standbys: standbys.map(({ name, lsn }) => ({ name, lsn, isListed: names.some((each) => isSameName(each, name)) })),
    count,
    replacesSlow: ctx.config.replaceSlowStandby && !ctx.paused,
    answeredMs(name) {
      const answer = ctx.obs.peers.get(name);
      return answer?.kind === 'seen' ? answer.atMs : -Infinity;
    },
    chosenWith: (laggards) => chosenStandbys({ ...input, laggards }),
  });
  return watch === before ? before : { ...watch, term: held.term };
}

/** The wait has a limit, because a WAL sender that hangs would keep the replacement out of /sync. */
function stalledToKeep({ nowMs }: Context, input: SyncInput, { laggards, replacedMs }: LagWatch): readonly string[] {
  if (!input.strict || nowMs - (replacedMs.at(-1) ?? -Infinity) >= KEEP_STALLED_MS) return [];
  return acknowledgingStandbys({ ...input, voters: [] })
    .map(({ name }) => name)
    .filter((name) => laggards.has(name));
}

const LAG_TEXT = {
  stalled: 'has stopped confirming WAL',
  slow: 'keeps delaying commits',
  silent: 'does not respond',
} as const;

function replacementEvents({ ctx, primary }: Leading, { laggards, replacedMs }: LagWatch): readonly EventDraft[] {
  if (replacedMs.at(-1) !== ctx.nowMs || replacedMs === ctx.mem.lagWatch.replacedMs) return [];
  const { names } = parseSyncNames(primary.sync.names);
  return [...laggards]
    .filter(([member]) => names.some((name) => isSameName(name, member)))
    .map(([member, { cause }]) => {
      const problem = REPLICATION_ERRORS.standbyReplaced({ member, symptom: LAG_TEXT[cause] });
      return { kind: 'health.changed', text: problem.message, level: 'WARNING', problem, evidence: { member, cause } };
    });
}

function stepsOf({ ctx, held }: Leading, move: SyncMove): Step[] {
  const steps: Step[] = [];
  const revision = ctx.view?.sync.revision ?? 0;
  const { writeSync: value, endsAlone } = move;
  if (value !== undefined)
    steps.push({ kind: 'writeSync', term: held.term, value, revision, ...(endsAlone && { endsAlone }) });
  if (move.deleteSync === true) steps.push({ kind: 'deleteSync', term: held.term, revision });
  if (move.setNames !== undefined)
    steps.push({ kind: 'applySettings', settings: settingsWith(ctx, move.setNames ?? undefined) });
  return steps;
}

export function changeEvent({ voters, quorum }: SyncState, why: string): EventDraft {
  const names = voters.join(', ') || 'none';
  const text =
    quorum > 0
      ? `quorum standbys: ${names}; a failover needs ${quorum + 1} of them (${why})`
      : `synchronous standbys: ${names} (${why})`;
  return { kind: 'sync.changed', text, evidence: { voters: voters.join(','), quorum } };
}

function eventsOf(ctx: Context, move: SyncMove): readonly EventDraft[] {
  const events: EventDraft[] = [];
  if (move.writeSync !== undefined) events.push(changeEvent(move.writeSync, move.why));
  if (move.deleteSync === true) events.push({ kind: 'sync.changed', text: move.why, evidence: { voters: null } });
  if (move.holds === true && !ctx.mem.syncWatch.strictHeld)
    events.push({
      kind: 'sync.blocked',
      text: move.problem?.message ?? `${move.why}; commits are blocked`,
      ...(move.problem && { problem: move.problem }),
    });
  return events;
}

function stallsNow({ ctx, primary }: Leading): Stalls {
  return noteStalls(ctx.mem.syncWatch.stalls, primary, {
    nowMs: ctx.nowMs,
    peers: ctx.obs.peers,
    members: ctx.view?.members,
  });
}

function whyOf(move: SyncMove | undefined, stalls: Stalls): string {
  if (move !== undefined) return move.why;
  return stalls.size > 0
    ? `commits are waiting for ${[...stalls.keys()].join(', ')}`
    : 'the synchronous standbys are healthy';
}

/** As in Patroni, blocked commits are a warning. A change of /sync has its own event, and waiting is routine. */
function levelOf(move: SyncMove | undefined): Task['level'] {
  if (move?.holds === true) return 'WARNING';
  const isSettingOnly = move?.setNames !== undefined && move.writeSync === undefined && move.deleteSync !== true;
  return isSettingOnly ? undefined : 'DEBUG';
}

function remembered(move: SyncMove | undefined, nowMs: number): Partial<Memory> {
  return {
    ...(move?.mark === undefined ? {} : { syncMark: move.mark ?? undefined }),
    ...(move?.setNames === undefined ? {} : { syncNamesSet: move.setNames ?? undefined, syncNamesSetMs: nowMs }),
  };
}

function isQuiet(
  { syncWatch, lagWatch, voterWatch }: Memory,
  stalls: Stalls,
  lag: LagWatch,
  voters: VoterWatch,
): boolean {
  if (stalls.size > 0 || lag !== lagWatch || voters !== voterWatch) return false;
  return syncWatch.stalls.size === 0 && !syncWatch.strictHeld && syncWatch.unread === undefined;
}

/** Each answer starts a new cycle, so a standby that has just answered is not asked again. */
function standbysToProbe({ obs, nowMs }: Context, stalls: Stalls): readonly string[] {
  return suspects(stalls, nowMs).filter((name) => {
    const answer = obs.peers.get(name);
    return answer?.kind !== 'seen' || nowMs - answer.atMs >= LIMITS.probeEveryMs / 2;
  });
}

/** The change waits for something that may happen at any moment. */
function mayProceed(ctx: Context, move: SyncMove | undefined): boolean {
  return move !== undefined && (move.holds !== true || expectsStandby(ctx));
}

/** Maintains `synchronous_standby_names` and /sync: which standbys commits wait for, and which may be promoted. */
export function syncTask(leadership: Leading): Task | undefined {
  const { ctx } = leadership;
  const waiting = awaitReconnection(leadership, runningOthers(ctx));
  if (waiting !== undefined) return waiting;
  const syncStalls = stallsNow(leadership);
  const observed = withLoadersLast(ctx, inputOf(leadership, syncStalls));
  const voterWatch = votersNow(leadership, observed);
  const input = { ...observed, failing: [...voterWatch.removed.keys()] };
  const lagWatch = lagNow(leadership, input);
  const planned = planSync({
    ...input,
    laggards: lagWatch.laggards,
    keepsStalled: stalledToKeep(ctx, input, lagWatch),
  });
  const move = withRequiredStandby(leadership, input, planned);
  if (move === undefined && isQuiet(ctx.mem, syncStalls, lagWatch, voterWatch)) return undefined;
  const steps = move === undefined ? [] : stepsOf(leadership, move);
  const unread = noteUnread(move, ctx.mem, ctx.nowMs);
  return {
    why: whyOf(move, syncStalls),
    level: levelOf(move),
    steps,
    probe: [...standbysToProbe(ctx, syncStalls), ...silentStandbys(lagWatch, ctx.nowMs)],
    memory: {
      syncWatch: { stalls: syncStalls, strictHeld: move?.holds === true, leaving: undefined, unread },
      lagWatch,
      voterWatch,
      ...remembered(move, ctx.nowMs),
    },
    events: [
      ...replacementEvents(leadership, lagWatch),
      ...removalEvents(ctx, voterWatch),
      ...(move === undefined ? [] : eventsOf(ctx, move)),
      ...unreadEvents(unread, ctx.mem),
    ],
    soon: steps.length > 0 || isMeasuring(lagWatch) || isJudging(voterWatch, ctx.nowMs) || mayProceed(ctx, move),
  };
}
