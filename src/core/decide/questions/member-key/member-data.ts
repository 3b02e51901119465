import { REQUIRE_STANDBY_CAPABILITY } from '../../../model/alone.ts';
import type { KornakCapabilities, MemberData, MemberState, Tags } from '../../../model/cluster.ts';
import { maxLsn } from '../../../model/lsn.ts';
import { replicationStateOf } from '../../../model/replication-state.ts';
import { scheduledRestartFields } from '../../../model/restart.ts';
import { isOverwritten, isUpgradeRun, KEPT_TAG } from '../../../model/restore.ts';
import { stateOfJob } from '../../../model/state-of-job.ts';
import { tagsInEffect } from '../../../topology/detour.ts';
import { isBypassed } from '../../../topology/whom-to-follow.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { leadsStandby } from '../../context/standby-cluster.ts';
import { boundByStartMs } from '../election/grants.ts';
import { watchdogLacks } from '../lease/watchdog.ts';
import { isLeavingSync } from '../members/sync-standbys.ts';
import { fitnessReport } from '../server/own-fitness.ts';
import { checkReport } from '../server/successor-check.ts';
import { guardKills, unfencedCount } from '../server/unfenced.ts';
import { rejectedAgent, unfitOf, walFreeMiB, walRoomMiB } from '../server/unfit.ts';
import { catalogXmins, failoverSlots } from '../slots/slots-ready.ts';
import { uncheckedReportOf, walReportOf } from '../wal/wal-state.ts';
import { crashEndOf, slotReportOf } from './slot-report.ts';

/**
 * The protocol version and the capabilities that this member announces to the others. Only 0.13.0 reads `keeps-backups`: its agent
 * does not start beside a member that lacks it.
 */
const CAPABILITIES = { protocol: 1, can: ['keeps-backups', REQUIRE_STANDBY_CAPABILITY] } as const;

function stateOf(ctx: Context): MemberState {
  // Never `stopped`: other members would conclude that it cannot accept writes.
  if (unfencedCount(ctx) > 0) return 'stop failed';
  if (guardKills(ctx.obs) > 0 || ctx.obs.postgres.health.leftovers > 0) return 'stopping';
  const { postgres } = ctx.obs;
  const byJob = stateDuringJob(ctx);
  if (byJob !== undefined) return byJob;
  if (postgres.sql.kind === 'seen') return 'running';
  if (postgres.postmaster !== undefined) return postgres.starting ? 'starting' : 'running';
  return failureOf(ctx) ?? 'stopped';
}

/** The state of a server that is down because of a failure. */
function failureOf({ mem, obs }: Context): MemberState | undefined {
  if (mem.bootstrapFailed && obs.postgres.data.kind !== 'cluster')
    return obs.self.hasCustomBootstrap === true ? 'custom bootstrap failed' : 'initdb failed';
  if (mem.startTries > 0) return obs.ended?.job.kind === 'restart' ? 'restart failed' : 'start failed';
  if (mem.role !== 'primary' || mem.servingTerm === undefined || mem.switchover !== undefined) return undefined;
  // A synchronous standby that reads `crashed` prepares to take over.
  return mem.crash?.isBackend === true ? 'starting' : 'crashed';
}

/** PostgreSQL keeps serving during a slow before_stop script, so a broken stream then does not mean that all WAL has arrived. */
function mayKeepServing({ primary, obs }: Context): boolean {
  return primary !== undefined && obs.self.hasBeforeStop === true;
}

function isAboutToStop({ primary, mem: { switchover } }: Context): boolean {
  return primary !== undefined && switchover !== undefined && switchover.stoppedMs === undefined;
}

/** A reinitialization shows as `creating replica` from start to end, because the client that requested it waits on that state. */
function stateDuringJob(ctx: Context): MemberState | undefined {
  const { obs, mem } = ctx;
  if (mem.reclone?.cause === 'reinitialize') return 'creating replica';
  if ((isAboutToStop(ctx) || obs.job?.job.kind === 'stop') && mayKeepServing(ctx)) return undefined;
  // Published with the decision, so that the candidate can prepare while the server stops.
  if (isAboutToStop(ctx)) return 'stopping';
  return stateOfJob(obs);
}

function roleOfStandby(ctx: Context): string {
  if (ctx.obs.job?.job.kind === 'promote') return 'promoted';
  return leadsStandby(ctx) ? 'standby_leader' : 'replica';
}

function roleOf(ctx: Context): string {
  const { kind } = ctx.obs.postgres.data;
  if (kind !== 'cluster' && (kind !== 'unreadable' || ctx.primary === undefined)) return 'uninitialized';
  if (ctx.primary !== undefined) return ctx.held === undefined && !ctx.paused ? 'demoted' : 'primary';
  if (ctx.standby !== undefined) return roleOfStandby(ctx);
  if (ctx.mem.role === 'primary')
    return ctx.held !== undefined && ctx.mem.switchover === undefined ? 'primary' : 'demoted';
  return 'replica';
}

/** A stopped replica does not start until it knows the leader's timeline, which never changes within a term. */
function timelineOfRejected(ctx: Context): Partial<MemberData> {
  const last = ctx.view?.last.value;
  const isKnown = last !== undefined && last.term === ctx.held?.term && rejectedAgent(ctx) !== undefined;
  return isKnown ? { timeline: last.timeline } : {};
}

function positions(ctx: Context): Partial<MemberData> {
  if (ctx.primary !== undefined) return { xlogLocation: ctx.primary.flushLsn, timeline: ctx.primary.timeline };
  if (ctx.standby === undefined) return timelineOfRejected(ctx);
  const { receivedLsn, replayedLsn, timeline } = ctx.standby;
  const replicationState = replicationStateOf(ctx.standby);
  const streaming = replicationState === undefined ? {} : { replicationState };
  return {
    xlogLocation: maxLsn(receivedLsn, replayedLsn),
    receiveLsn: receivedLsn,
    replayLsn: replayedLsn,
    timeline,
    ...streaming,
  };
}

function freeSpaceOf(ctx: Context): Pick<KornakCapabilities, 'walFreeMiB' | 'walRoomMiB'> {
  const free = walFreeMiB(ctx);
  const room = walRoomMiB(ctx);
  if (free === undefined || room === undefined) return {};
  return { walFreeMiB: free, ...(!similarFreeSpace(free, room) && { walRoomMiB: room }) };
}

function kornakOf(ctx: Context): KornakCapabilities {
  const unfit = unfitOf(ctx);
  const unfenced = unfencedCount(ctx);
  const { loginFingerprint, release } = ctx.obs.self;
  return {
    protocol: CAPABILITIES.protocol,
    ...(release === undefined ? {} : { release }),
    can: loginFingerprint === undefined ? CAPABILITIES.can : [...CAPABILITIES.can, loginFingerprint],
    ...(unfit === undefined ? {} : { unfit: unfit.kind }),
    ...freeSpaceOf(ctx),
    ...(unfenced === 0 ? {} : { unfenced }),
    ...(boundByStartMs(ctx) === undefined ? {} : { bound: true }),
    ...(ctx.standby?.replayStall && { replayStall: ctx.standby.replayStall }),
    ...fitnessReport(ctx, watchdogLacks(ctx)),
    ...checkReport(ctx),
    ...streamOfRejected(ctx),
    ...resignationOf(ctx),
    ...suspicionReportOf(ctx),
    ...bypassOf(ctx),
    ...synchronousCommitOf(ctx),
    ...healingOf(ctx),
    ...featureHostOf(ctx),
    ...walReportOf(ctx),
    ...uncheckedReportOf(ctx),
    ...catalogXmins(ctx),
    ...failoverSlots(ctx),
    ...slotReportOf(ctx),
    ...crashEndOf(ctx),
    ...(ctx.obs.self.settings && { settings: ctx.obs.self.settings }),
  };
}

function streamOfRejected({ obs: { postgres } }: Context): Pick<KornakCapabilities, 'receivesWal'> {
  const { receivesWal } = postgres.health.server;
  return postgres.sql.kind === 'seen' || receivesWal === undefined ? {} : { receivesWal };
}

function featureHostOf({ obs }: Context): Pick<KornakCapabilities, 'featureHostFailure'> {
  const { featureHostFailure } = obs.self;
  return featureHostFailure === undefined ? {} : { featureHostFailure };
}

function suspicionReportOf({ mem: { suspicion } }: Context): Pick<KornakCapabilities, 'suspects'> {
  return suspicion?.isSilent === true ? { suspects: suspicion.term } : {};
}

function bypassOf({ mem: { bypass } }: Context): Pick<KornakCapabilities, 'bypassed'> {
  return bypass === undefined || bypass.upstreams.length === 0 ? {} : { bypassed: bypass.upstreams };
}

/** Published until the next term begins. */
function resignationOf({ mem: { resignedTerm, termSeen } }: Context): Pick<KornakCapabilities, 'resigned'> {
  return resignedTerm !== undefined && resignedTerm === termSeen?.revision ? { resigned: resignedTerm } : {};
}

/** A leader keeps publishing the last known value while its server does not answer. */
function synchronousCommitOf({ primary, held, mem }: Context): Pick<KornakCapabilities, 'synchronousCommit'> {
  const published = held === undefined ? undefined : mem.published?.data.kornak?.synchronousCommit;
  const synchronousCommit = primary?.sync.synchronousCommit ?? published;
  return synchronousCommit === undefined ? {} : { synchronousCommit };
}

function restartsOf({ mem }: Context): Partial<MemberData> {
  const { pendingRestart, scheduledRestart } = mem;
  return {
    ...(pendingRestart === undefined ? {} : { pendingRestart: true as const, pendingRestartReason: pendingRestart }),
    ...(scheduledRestart === undefined ? {} : { scheduledRestart: scheduledRestartFields(scheduledRestart) }),
  };
}

/** A member that is kept on the old version needs no WAL, and `nostream` makes the others drop its slot. */
function keptTags({
  obs: {
    postgres: { data },
    self,
  },
  view,
}: Context): Partial<MemberData> {
  const isKept = data.kind === 'unreadable' && data.hold === 'kept' && !isUpgradeRun(view?.restore?.value?.run);
  return isKept ? { tags: { ...self.tags, nostream: true, [KEPT_TAG]: true } } : {};
}

/** The current value for `members/NAME`. */
export function memberDataNow(ctx: Context): MemberData {
  const { self } = ctx.obs;
  const role = roleOf(ctx);
  // No member rewinds from a leader that is still a replica, so acquiring the lock needs no write of this key.
  const isStillStandby = leadsStandby(ctx) || (ctx.standby !== undefined && role === 'replica');
  const promoted = ctx.held !== undefined && ctx.mem.checkpointTerm !== ctx.held.term && !isStillStandby;
  return {
    connUrl: self.connUrl,
    apiUrl: self.apiUrl,
    state: stateOf(ctx),
    role,
    version: self.version,
    ...(self.site === undefined ? {} : { site: self.site }),
    ...(self.proxyUrl === undefined ? {} : { proxyUrl: self.proxyUrl }),
    ...positions(ctx),
    ...(promoted ? { checkpointAfterPromote: false as const } : {}),
    ...withLeaving(ctx),
    ...keptTags(ctx),
    ...restartsOf(ctx),
    ...(ctx.paused ? { pause: true as const } : {}),
    kornak: kornakOf(ctx),
  };
}

function healingOf({ mem }: Context): Pick<KornakCapabilities, 'healing'> {
  if (mem.healing === undefined) return {};
  const { rung, tries, why } = mem.healing;
  return { healing: { rung, tries, why } };
}

/** Free space drifts with everything else on the disk. Only a change that could affect a handover is worth a write. */
export function similarFreeSpace(a: number | undefined, b: number | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  if (a >= LIMITS.roomMiB !== b >= LIMITS.roomMiB) return false;
  return Math.abs(a - b) <= Math.max(a / 4, LIMITS.roomMiB / 4);
}

/** The leader does not make a member synchronous whose `replicatefrom` upstream still seems to be connected. */
function withoutBypassedUpstream({ topology }: Context, tags: Tags): Tags {
  const { replicatefrom, ...others } = tags;
  return typeof replicatefrom === 'string' && isBypassed(topology, replicatefrom) ? others : tags;
}

/** The tags to publish. A member that is leaving /sync publishes `nosync`. */
function withLeaving(ctx: Context): Pick<MemberData, 'tags'> {
  const tags = withoutBypassedUpstream(ctx, tagsInEffect(ctx.obs.self.tags, ctx.mem.detour));
  // Without data it needs no WAL, and `nostream` makes the others drop its slot.
  if (isOverwritten(ctx) && ctx.obs.postgres.data.kind !== 'cluster')
    return { tags: { ...tags, nosync: true, sync_priority: 0, nostream: true } };
  if (isLeavingSync(ctx) || isOverwritten(ctx)) return { tags: { ...tags, nosync: true, sync_priority: 0 } };
  return Object.keys(tags).length > 0 ? { tags } : {};
}
