// Phases 2 and 3 of an election: stop receiving WAL, find its end, and publish that position as a vote. A vote names no
// candidate. The rules for WAL that is in doubt are in ../wal/doubt.ts.
import { HA_ERRORS } from '../../../../errors/ha.ts';
import { bytesBehind, wasPutBack } from '../../../election/remembered.ts';
import { currentVotes, syncSetOf } from '../../../election/sync-set.ts';
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import { comparePositions, positionToText } from '../../../model/lsn.ts';
import type { Suspicion } from '../../../model/memory/election.ts';
import { sizeText } from '../../../model/units.ts';
import { cutOffForElection } from '../../actions/voting.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { EventDraft, LaterRules, Ruling } from '../../context/ruling.ts';
import { isHandedOver } from '../../questions/election/handover.ts';
import { ownVote } from '../../questions/election/own-vote.ts';
import { positionOf, vacant } from '../../questions/election/vacant.ts';
import { forcedCandidate, leadsDespiteLoss } from '../../questions/wal/wal-state.ts';

/** A key that vanished while nothing watched its lease may have expired too. With votes, the cause does not matter. */
const GONE = { released: 'was released', expired: 'has expired', vanished: 'is gone' } as const;

/** The configuration must have no upstream either: while etcd is unreachable, a standby is restarted from its files. */
function isCutOff(ctx: Context, { receiverRuns, upstream }: StandbyStatus): boolean {
  return ctx.mem.isCutOff && !receiverRuns && upstream === undefined;
}

function goneEvent({ obs }: Context): EventDraft {
  const { previous, manner } = obs.vacancy ?? {};
  const whose = previous === undefined ? '' : ` of ${previous.name}`;
  return {
    kind: 'leader.gone',
    text: `the leader lock${whose} ${GONE[manner ?? 'vanished']}; starting a leader election`,
    evidence: { reign: previous?.term ?? null, manner: manner ?? null, leaseTtlMs: previous?.leaseTtlMs ?? null },
    level: manner === 'released' ? 'INFO' : 'WARNING',
  };
}

function suspectedEvent({ leader, term, why, sinceMs, heardMs }: Suspicion): EventDraft {
  return {
    kind: 'leader.suspected',
    text: `${why}; starting a leader election`,
    level: 'WARNING',
    evidence: { leader, reign: term, silentMs: Math.round(sinceMs - heardMs) },
  };
}

/** Rule V10. */
export function stopReceiver(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  // I1: while the WAL receiver runs, an old primary that is alive, or that thaws, can get commits acknowledged beyond
  // this member's vote.
  if (it === undefined || isCutOff(ctx, it.standby)) return undefined;
  const cause =
    it.suspicion === undefined ? 'the cluster has no leader' : `leader ${it.suspicion.leader} is unresponsive`;
  const event = it.suspicion === undefined ? goneEvent(ctx) : suspectedEvent(it.suspicion);
  return {
    why: `${cause}; stopping the WAL receiver so that the old primary cannot get further commits acknowledged`,
    level: 'DEBUG',
    steps: [cutOffForElection(ctx)],
    // After V07, the suspicion has already been reported.
    events: it.suspicion?.catchUp === undefined ? [event] : [],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule V20. */
export function replayLocalWal(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  // I5: until its replay ends, a restarted standby reports less WAL than it has. Such a vote would let a member with
  // less WAL win.
  if (it === undefined || it.standby.replayedAll) return undefined;
  return {
    why: 'replaying local WAL to find its end position before voting',
    level: 'DEBUG',
    wakeInMs: LIMITS.paceMs,
  };
}

/**
 * Rule V25. An election assumes that each member of /sync still has the WAL that it once had. A restored data directory can be
 * detected only on the last leader. Without synchronous replication, maximum_lag_on_failover applies to it as to any
 * other member.
 */
export function withholdRolledBack(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || syncSetOf(it.view).length === 0 || it.view.failover.value?.candidate === ctx.me)
    return undefined;
  if (leadsDespiteLoss(ctx) || (forcedCandidate(it.view) !== undefined && ctx.mem.walLoss !== undefined))
    return undefined;
  if (!wasPutBack(ctx.me, it.view, positionOf(it.standby))) return undefined;
  const problem = HA_ERRORS.dataRolledBack({ size: sizeText(bytesBehind(it.view, positionOf(it.standby))) });
  return { why: problem.message, level: 'ERROR', problem, wakeInMs: LIMITS.primaryQuietMs };
}

/**
 * Rule V28. Runs the rest of the election as if this member had voted. If it wins, the vote need not be written: the takeover would
 * delete it again. Revision 0 makes the transaction check that there is none.
 */
export function acquireDirectly(ctx: Context, laterRules: LaterRules): Ruling | undefined {
  const { view, obs, me } = ctx;
  const it = isHandedOver(ctx) ? vacant(ctx) : undefined;
  if (view === undefined || it === undefined || obs.undone === 'takeKey') return undefined;
  if (obs.unsettled.has('vote') || view.votes.some(({ name }) => name === me)) return undefined;
  const voted = { ...ctx, view: { ...view, votes: [...view.votes, { ...ownVote(it), name: me, revision: 0 }] } };
  for (const rule of laterRules()) {
    const ruling = rule.match(voted);
    if (ruling !== undefined) return ruling.steps?.[0]?.kind === 'takeKey' ? ruling : undefined;
  }
  return undefined;
}

/** Rule V30. The vote is not updated as replay advances: each write would fail the takeover that counts it. */
export function publishVote(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined) return undefined;
  const { term, position, readiness } = ownVote(it);
  const current = currentVotes(it.view).find((item) => item.name === ctx.me);
  if (current !== undefined && comparePositions(current.position, position) === 0 && !ctx.obs.unsettled.has('vote'))
    return undefined;
  return {
    why: `leader election: stopped receiving WAL; voting with position ${positionToText(position)}`,
    steps: [{ kind: 'putVote', term, position, readiness }],
    memory: { vote: { term, position } },
    wakeInMs: LIMITS.paceMs,
  };
}
