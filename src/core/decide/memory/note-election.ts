// What a standby remembers before and during an election.
import { bytesBehind, holdsEverything } from '../../election/remembered.ts';
import { containsName, syncSetOf } from '../../election/sync-set.ts';
import type { Holding } from '../../model/job.ts';
import { type Memory, revised } from '../../model/memory.ts';
import { waitsForStandby } from '../../model/waiting-commits.ts';
import { whomToFollow } from '../../topology/whom-to-follow.ts';
import { type Context, memberOf } from '../context/context.ts';
import { hasAutomaticElections } from '../questions/election/revocable.ts';
import { positionOf, type Vacant, vacant } from '../questions/election/vacant.ts';
import { reportsStream } from '../questions/members/streaming.ts';
import { isSpare } from '../questions/members/sync-standbys.ts';
import { forcedCandidate, isInDoubt } from '../questions/wal/wal-state.ts';

export function noteStreamingPeers({ mem, me, leader, standby, topology, view }: Context): Memory['streamingPeers'] {
  const before = mem.streamingPeers;
  // The others disconnect because of this suspicion, and this member may then stream from one of them.
  if (mem.suspicion?.isSilent === true) return before;
  if (view === undefined || leader === undefined || standby?.receiver?.status !== 'streaming') return before;
  const names = view.members
    .filter((member) => member.name !== me && reportsStream(member))
    .map(({ name }) => name)
    .filter((name) => whomToFollow(topology, name) === leader.name);
  const isSame = before?.term === leader.term && before.names.join('/') === names.join('/');
  return isSame ? before : { term: leader.term, names };
}

/** Since when a synchronous standby has reported that it suspects the leader. Only replicas outside /sync keep this time. */
export function noteReportedSuspicion(ctx: Context): Memory['suspicionReportedMs'] {
  const { view, leader, me, mem, nowMs } = ctx;
  if (view === undefined || leader === undefined || !hasAutomaticElections(ctx)) return undefined;
  const isReported = view.sync.value.voters.some((name) => memberOf(ctx, name)?.data.kornak?.suspects === leader.term);
  return isReported && isSpare(view, me) ? (mem.suspicionReportedMs ?? nowMs) : undefined;
}

function waitingTermOf(ctx: Context): number | undefined {
  const { leader, mem } = ctx;
  const level = leader && memberOf(ctx, leader.name)?.data.kornak?.synchronousCommit;
  if (level === undefined) return mem.waitingTerm;
  return waitsForStandby(level) ? leader?.term : undefined;
}

function holdingOf(ctx: Context, { view, standby }: Vacant): Holding | undefined {
  if (holdsEverything(view, positionOf(standby))) return 'allWal';
  const isListed = containsName(syncSetOf(view), ctx.me) && forcedCandidate(view) === undefined;
  const haveCommitsWaited = ctx.mem.waitingTerm === view.term.revision;
  const isComplete = !isInDoubt(ctx, view, standby) && bytesBehind(view, positionOf(standby)) === 0n;
  return isListed && haveCommitsWaited && isComplete ? 'everyCommit' : undefined;
}

/** Remembers what this standby had in the election, because its takeover replaces the evidence in etcd. */
export function withHolding(ctx: Context): Context {
  const it = vacant(ctx);
  const isElected = ctx.held !== undefined && ctx.standby !== undefined;
  const holds = it === undefined ? (isElected ? ctx.mem.holds : undefined) : holdingOf(ctx, it);
  const mem = revised(ctx.mem, { holds, waitingTerm: waitingTermOf(ctx) });
  return mem === ctx.mem ? ctx : { ...ctx, mem };
}
