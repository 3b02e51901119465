// Decides the leader's side of a switchover. First S30 and S35 check the request, before-stop.ts prepares, and S40
// stops PostgreSQL. S07 to S20 then hand over or abort. They rank higher, so that a switchover that has begun ends
// first.
import { HA_ERRORS } from '../../../../errors/ha.ts';
import type { Problem } from '../../../../errors/problem.ts';
import { containsName, syncSetOf } from '../../../election/sync-set.ts';
import type { FailoverRequest, SyncState } from '../../../model/cluster.ts';
import { type Lsn, lsnToText } from '../../../model/lsn.ts';
import type { Switchover } from '../../../model/memory/operator.ts';
import type { PeerStatus } from '../../../model/observation.ts';
import { REPLAY_WAIT_MS } from '../../../model/readiness.ts';
import { known } from '../../../model/seen.ts';
import { namesToRestartWith } from '../../../sync/first-names.ts';
import { stopForCandidate } from '../../actions/planned-stop.ts';
import { releaseStep } from '../../actions/release.ts';
import { settingsGiven, settingsWith, syncManner, syncNamesOfTerm } from '../../actions/settings.ts';
import { type Context, type HeldLease, memberOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { type EventDraft, type Ruling, startJob } from '../../context/ruling.ts';
import { isStandbyClusterTerm } from '../../context/standby-cluster.ts';
import { allowsHandover } from '../../questions/election/handover.ts';
import { type Asked, asked, serves } from '../../questions/switchover/asked.ts';
import { dueOf } from '../../questions/switchover/due.ts';
import { nextStandbys } from '../../questions/switchover/next-standbys.ts';
import { awaitedReplay, isPreparing, readyToStop } from '../../questions/switchover/ready-to-stop.ts';
import { chooseSuccessor } from '../../questions/switchover/successor.ts';

/** How long a stopped leader waits for the positions of the candidate's future synchronous standbys. */
const STANDBYS_WAIT_MS = 500;

/** Rule S05. The request was withdrawn while PostgreSQL is still serving, so nothing has to be undone. */
export function cancelWithdrawn(ctx: Context): Ruling | undefined {
  const { switchover } = ctx.mem;
  const { job } = ctx.obs;
  if (switchover === undefined || switchover.stoppedMs !== undefined || ctx.view === undefined) return undefined;
  // A handover that the leader started itself has no request to withdraw.
  if (switchover.revision === 0) return undefined;
  if (job?.job.kind !== 'stop' || job.cancelled || ctx.primary === undefined || ctx.held === undefined)
    return undefined;
  const { value, revision } = ctx.view.failover;
  if (value !== undefined && revision === switchover.revision) return undefined;
  const why = `the switchover to ${switchover.candidate} was cancelled before PostgreSQL stopped`;
  return {
    why,
    level: 'DEBUG',
    steps: [{ kind: 'cancelJob', why }],
    memory: { switchover: undefined },
    events: [{ kind: 'switchover.cancelled', text: why, evidence: { candidate: switchover.candidate } }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** The revision of /failover lets the REST API find the reason for the request that it is waiting on. */
function refusedEvent(revision: number, problem: Problem): EventDraft {
  return { kind: 'switchover.refused', text: problem.message, level: 'WARNING', problem, evidence: { revision } };
}

interface Stopped {
  readonly held: HeldLease;
  readonly switchover: Switchover & { readonly stoppedMs: number };
}

/** PostgreSQL is stopped for a switchover, and this member still holds the leader lock. */
function stoppedForSwitchover(ctx: Context): Stopped | undefined {
  const { switchover } = ctx.mem;
  if (ctx.held === undefined || switchover?.stoppedMs === undefined) return undefined;
  if (ctx.obs.postgres.postmaster !== undefined) return undefined;
  return { held: ctx.held, switchover: { ...switchover, stoppedMs: switchover.stoppedMs } };
}

/** The candidate's position, if it is beyond the shutdown checkpoint. */
function receivedBy(ctx: Context, { candidate, shutdownLsn }: Switchover): Lsn | undefined {
  return shutdownLsn === undefined ? undefined : receivedBeyond(ctx, candidate, shutdownLsn);
}

/** A member's received position, if it is beyond the shutdown checkpoint. The member then has all of this server's WAL. */
function receivedBeyond(ctx: Context, name: string, shutdownLsn: Lsn): Lsn | undefined {
  const { data } = ctx.obs.postgres;
  if (data.kind !== 'cluster') return undefined;
  return positionsOf(ctx, name).find(
    ({ timeline, receivedLsn }) =>
      timeline === data.control.checkpointTimeline && receivedLsn !== undefined && receivedLsn > shutdownLsn,
  )?.receivedLsn;
}

/** A Kornak member publishes its position when its stream ends, which is usually sooner than it can be asked. */
function positionsOf(ctx: Context, name: string): readonly Pick<PeerStatus, 'timeline' | 'receivedLsn'>[] {
  const answer = ctx.obs.peers.get(name);
  const status = answer === undefined ? undefined : known(answer);
  const data = memberOf(ctx, name)?.data;
  const isPublished = data?.kornak !== undefined && data.state === 'running';
  return [
    ...(status === undefined ? [] : [status]),
    ...(isPublished ? [{ timeline: data.timeline, receivedLsn: data.receiveLsn }] : []),
  ];
}

function isLatestTerm({ view, leader, me }: Context, term: number): boolean {
  return view?.term.revision === term && (leader?.name ?? me) === me;
}

/** The requested switchover from when its candidate has all WAL, until another term begins or this member stops waiting for that. */
function committedSwitchover(ctx: Context): Switchover | undefined {
  const { switchover } = ctx.mem;
  if (switchover?.shutdownLsn === undefined || switchover.revision === 0) return undefined;
  if (switchover.releasedMs === undefined)
    return stoppedForSwitchover(ctx) === undefined || receivedBy(ctx, switchover) === undefined
      ? undefined
      : switchover;
  return isLatestTerm(ctx, switchover.term) && ctx.nowMs - switchover.releasedMs <= LIMITS.switchedAwayMs
    ? switchover
    : undefined;
}

/** Whether the election would leave the lock to another member or, in maintenance mode, to none. */
function divertsElection(ctx: Context, { leader, candidate, scheduledAt }: FailoverRequest, chosen: string): boolean {
  // Without a leader, a manual failover is the operator's way past a candidate that has failed.
  if (leader === undefined && candidate !== undefined && ctx.leader === undefined) return false;
  return ctx.paused ? candidate !== chosen || scheduledAt !== undefined : (candidate ?? chosen) !== chosen;
}

/**
 * Rule S07. Names the candidate again if /failover has changed since PostgreSQL began to stop. The election follows that key, and a member
 * that this leader has not checked may lack WAL: it would lose commits, or be unable to take over.
 */
export function restoreRequest(ctx: Context): Ruling | undefined {
  const candidate = committedSwitchover(ctx)?.candidate;
  if (candidate === undefined || ctx.view === undefined) return undefined;
  const { value, revision } = ctx.view.failover;
  if (!divertsElection(ctx, value ?? {}, candidate)) return undefined;
  const reason = `${ctx.me} has already stopped for a switchover to ${candidate}`;
  const isAnother = value !== undefined && value.candidate !== candidate;
  return {
    why: `${reason}; restoring that request`,
    steps: [{ kind: 'writeFailover', value: { leader: ctx.me, candidate }, revision }],
    events: isAnother ? [refusedEvent(revision, HA_ERRORS.switchoverRefusedByLeader({ reason }))] : [],
    wakeInMs: LIMITS.paceMs,
  };
}

/** The members to check for the shutdown checkpoint. Those that have it form /sync when the leader lock is released. */
function possibleSuccessors(ctx: Context, { candidate, standbys = [] }: Switchover): readonly string[] {
  const syncSet = ctx.view === undefined ? [] : syncSetOf(ctx.view);
  return [...new Set([candidate, ...standbys, ...syncSet])].filter((name) => name !== ctx.me).toSorted();
}

/** A future synchronous standby has not reported the shutdown checkpoint yet, and still has time to. */
function awaitsStandbys(ctx: Context, { standbys = [], shutdownLsn, stoppedMs }: Stopped['switchover']): boolean {
  if (shutdownLsn === undefined || ctx.nowMs - stoppedMs >= STANDBYS_WAIT_MS) return false;
  return standbys.some((name) => !canTakeOverAlone(ctx, name) && receivedBeyond(ctx, name, shutdownLsn) === undefined);
}

function canTakeOverAlone({ view, me }: Context, name: string): boolean {
  const sync = view?.sync.value;
  return sync?.leader === me && sync.quorum === 0 && containsName(sync.voters, name);
}

/** The voters to write to /sync. Undefined if it needs no change, or positions are still awaited. */
function successorsToList(ctx: Context, switchover: Stopped['switchover']): readonly string[] | undefined {
  const { shutdownLsn } = switchover;
  if (shutdownLsn === undefined || receivedBy(ctx, switchover) === undefined || awaitsStandbys(ctx, switchover))
    return undefined;
  const complete = possibleSuccessors(ctx, switchover).filter(
    (name) => receivedBeyond(ctx, name, shutdownLsn) !== undefined,
  );
  if (complete.every((name) => canTakeOverAlone(ctx, name)) && !ctx.obs.unsettled.has('sync')) return undefined;
  const kept = (switchover.standbys ?? []).filter((name) => canTakeOverAlone(ctx, name));
  return [...new Set([...complete, ...kept])].toSorted();
}

/**
 * An operator may start the stopped server by hand in maintenance mode, and its commits must then wait for the listed members.
 * The write is tried only once, because a leader also hands over when its disk accepts no writes.
 */
function configureFor(ctx: Context, listed: SyncState): Required<Pick<Ruling, 'steps' | 'memory'>> {
  const names = namesToRestartWith(listed, syncNamesOfTerm(ctx), syncManner(ctx));
  if (names === ctx.mem.syncNamesSet || isStandbyClusterTerm(ctx)) return { steps: [], memory: {} };
  return { steps: [{ kind: 'applySettings', settings: settingsWith(ctx, names) }], memory: { syncNamesSet: names } };
}

/**
 * Rule S08. Before the leader lock is released, /sync lists only members that have every acknowledged commit. Each of them
 * can then take over alone, even if it was not synchronous or a quorum was needed until now.
 */
export function listSuccessors(ctx: Context): Ruling | undefined {
  const it = stoppedForSwitchover(ctx);
  const { view } = ctx;
  if (it === undefined || view === undefined || it.switchover.releasedMs !== undefined) return undefined;
  const { value, revision } = view.sync;
  const voters = value.leader === undefined ? undefined : successorsToList(ctx, it.switchover);
  if (voters === undefined) return undefined;
  const listed = { leader: ctx.me, voters, quorum: 0 };
  const { steps, memory } = configureFor(ctx, listed);
  return {
    why: `switchover: listing the members that can take over (${voters.join(', ')}) in /sync`,
    steps: [
      ...steps,
      {
        kind: 'writeSync',
        term: it.held.term,
        value: listed,
        revision,
        ...(view.alone && voters.length > 0 && { endsAlone: true }),
      },
    ],
    memory,
    wakeInMs: LIMITS.paceMs,
  };
}

/**
 * A release with an unknown outcome may have succeeded. Another member may lead by now, so PostgreSQL must not restart
 * as primary.
 */
function releaseAgain(ctx: Context, { held, switchover }: Stopped): Ruling {
  return {
    why: `switchover to ${switchover.candidate}: the outcome of releasing the leader lock is unknown; retrying`,
    steps: [releaseStep(ctx, held.term, switchover.shutdownLsn)],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule S10. The candidate has the shutdown checkpoint, so releasing the leader lock loses nothing. */
export function handOver(ctx: Context): Ruling | undefined {
  const it = stoppedForSwitchover(ctx);
  if (it === undefined) return undefined;
  const { candidate, shutdownLsn } = it.switchover;
  const received = receivedBy(ctx, it.switchover);
  if (it.switchover.releasedMs !== undefined) return releaseAgain(ctx, it);
  // I3: the election exempts a requested candidate from maximum_lag_on_failover, so the lock is released only once that
  // member has all WAL.
  if (received === undefined || shutdownLsn === undefined || awaitsStandbys(ctx, it.switchover)) return undefined;
  return {
    why: `${candidate} has received the shutdown checkpoint at ${lsnToText(shutdownLsn)}; releasing the leader lock`,
    level: 'DEBUG',
    steps: [releaseStep(ctx, it.held.term, shutdownLsn)],
    memory: { switchover: { ...it.switchover, releasedMs: ctx.nowMs } },
    events: [
      {
        kind: 'leader.released',
        text: `${ctx.me} is releasing the leader lock: ${candidate} has received all WAL and can take over`,
        evidence: { shutdownLsn: lsnToText(shutdownLsn), receivedLsn: lsnToText(received) },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule S15. */
export function askCandidate(ctx: Context): Ruling | undefined {
  const it = stoppedForSwitchover(ctx);
  if (it === undefined || it.switchover.shutdownLsn === undefined) return undefined;
  const { candidate, stoppedMs } = it.switchover;
  if (memberOf(ctx, candidate)?.data.apiUrl === undefined || ctx.nowMs - stoppedMs > LIMITS.handOverMs)
    return undefined;
  // A Kornak member is about to publish its position, and a request would cost both sides a TLS handshake.
  const expectsPositions = allowsHandover(ctx) && ctx.nowMs - stoppedMs < LIMITS.paceMs;
  return {
    why: `waiting for ${candidate} to receive the shutdown checkpoint`,
    level: 'DEBUG',
    probe: expectsPositions ? [] : possibleSuccessors(ctx, it.switchover),
    wakeInMs: LIMITS.paceMs,
  };
}

/**
 * Rule S18. The members listed by S08 have all WAL only while PostgreSQL stays down. An unanswered write of that list must not
 * take effect after commits have resumed.
 */
export function settleSync(ctx: Context): Ruling | undefined {
  const it = stoppedForSwitchover(ctx);
  const sync = ctx.view?.sync;
  // I6: if that write arrived after the restart, /sync would list members that lack the new commits.
  if (it === undefined || sync?.value.leader === undefined || !ctx.obs.unsettled.has('sync')) return undefined;
  // Once this term's leader key is gone, none of its writes can succeed.
  if (ctx.leader?.term !== it.held.term) return undefined;
  return {
    why: 'switchover: an unanswered write to /sync may still take effect; rewriting /sync before restarting as primary',
    steps: [{ kind: 'writeSync', term: it.held.term, value: sync.value, revision: sync.revision }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule S20. The candidate did not receive all WAL, so this member remains the leader. */
export function abortSwitchover(ctx: Context): Ruling | undefined {
  const { held, mem, view } = ctx;
  if (
    held === undefined ||
    mem.switchover?.stoppedMs === undefined ||
    view === undefined ||
    isStandbyClusterTerm(ctx) ||
    ctx.obs.postgres.postmaster !== undefined
  )
    return undefined;
  const syncNames = syncNamesOfTerm(ctx);
  const problem = HA_ERRORS.switchoverAborted({ candidate: mem.switchover.candidate });
  return {
    why: problem.message,
    level: 'DEBUG',
    steps: [
      // A handover that the leader started itself has no request to delete, and a newer request must be kept.
      ...(mem.switchover.revision === 0 || mem.switchover.revision !== view.failover.revision
        ? []
        : [{ kind: 'writeFailover', value: undefined, revision: view.failover.revision } as const]),
      startJob(ctx, { kind: 'startPrimary', settings: settingsWith(ctx, syncNames), isPlanned: true }, LIMITS.takeUpMs),
    ],
    memory: { switchover: undefined, syncNamesSet: syncNames, ...settingsGiven(ctx) },
    events: [refusedEvent(mem.switchover.revision, problem)],
    wakeInMs: LIMITS.paceMs,
  };
}

function drop(revision: number, problem: Problem): Ruling {
  return {
    why: problem.message,
    level: 'DEBUG',
    steps: [{ kind: 'writeFailover', value: undefined, revision }],
    memory: { switchover: undefined },
    events: [refusedEvent(revision, problem)],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Why the request itself is invalid. */
function wrongRequest(ctx: Context, request: FailoverRequest): string | undefined {
  if (request.leader !== undefined && request.leader !== ctx.me) return `${request.leader} is not the leader`;
  return request.candidate === ctx.me ? `${ctx.me} is already the leader` : undefined;
}

/** Why the request cannot be carried out. Undefined if it can, or is not due yet. */
function objection(ctx: Context, { request, revision }: Asked): string | undefined {
  const wrong = wrongRequest(ctx, request);
  if (wrong !== undefined) return wrong;
  const when = dueOf(ctx, request);
  if (when !== 'now') return when === 'stale' ? `its scheduled time, ${request.scheduledAt}, has passed` : undefined;
  if (ctx.paused && request.candidate === undefined) return 'a candidate must be named in maintenance mode';
  const successor = chooseSuccessor(ctx, request);
  if (successor.kind !== 'ask') return successor.kind === 'refused' ? successor.why : undefined;
  const { switchoverAsked } = ctx.mem;
  if (switchoverAsked?.revision !== revision || ctx.nowMs - switchoverAsked.sinceMs < LIMITS.candidateAnswerMs)
    return undefined;
  return successor.why;
}

/** Rule S30. */
export function refuseRequest(ctx: Context): Ruling | undefined {
  const it = asked(ctx);
  if (it === undefined || !serves(ctx) || isPreparing(ctx, it)) return undefined;
  const { switchoverRefused } = ctx.mem;
  const why = switchoverRefused?.revision === it.revision ? switchoverRefused.why : objection(ctx, it);
  if (why !== undefined) return drop(it.revision, HA_ERRORS.switchoverRefusedByLeader({ reason: why }));
  const replay = awaitedReplay(ctx);
  if (replay === undefined || replay.forMs < REPLAY_WAIT_MS) return undefined;
  return drop(it.revision, HA_ERRORS.candidateNotReady({ seconds: REPLAY_WAIT_MS / 1000, reason: replay.why }));
}

/** Rule S35. A streaming member whose agent is down could not take over. */
export function checkCandidates(ctx: Context): Ruling | undefined {
  const it = asked(ctx);
  if (it === undefined || !serves(ctx) || isPreparing(ctx, it) || dueOf(ctx, it.request) !== 'now') return undefined;
  const successor = chooseSuccessor(ctx, it.request);
  if (successor.kind !== 'ask') return undefined;
  const { revision } = it;
  const { switchoverAsked } = ctx.mem;
  return {
    why: `switchover: checking ${successor.names.join(', ')} before stopping PostgreSQL`,
    level: 'DEBUG',
    probe: successor.names,
    ...(switchoverAsked?.revision === revision
      ? {}
      : { memory: { switchoverAsked: { revision, sinceMs: ctx.nowMs } } }),
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule S40. */
export function stopPrimary(ctx: Context): Ruling | undefined {
  const it = readyToStop(ctx);
  if (it === undefined || isPreparing(ctx, it)) return undefined;
  if (ctx.obs.job !== undefined)
    return {
      why: 'switchover: cancelling the running job first',
      steps: [{ kind: 'cancelJob', why: 'a switchover is starting' }],
      wakeInMs: LIMITS.paceMs,
    };
  const standbys = nextStandbys(ctx, it.name);
  return {
    why: `switchover to ${it.name}: stopping PostgreSQL`,
    level: 'DEBUG',
    steps: [
      stopForCandidate(ctx, it.name, {
        // A manual failover names no leader, and must not wait for a proxy.
        holdsClients: it.request.leader !== undefined,
        switchesWal: it.request.leader !== undefined && ctx.config.synchronousMode !== 'off',
        ...(standbys.length >= ctx.config.synchronousNodeCount && { delaysArchiver: true }),
        why: `switchover to ${it.name}`,
      }),
    ],
    memory: {
      switchover: {
        term: it.held.term,
        revision: it.revision,
        candidate: it.name,
        standbys,
        shutdownLsn: undefined,
        stoppedMs: undefined,
        releasedMs: undefined,
      },
    },
    events: [
      {
        kind: 'switchover.started',
        text: `starting a switchover from ${ctx.me} to ${it.name}`,
        evidence: { candidate: it.name },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}
