// What a leader that cannot query its PostgreSQL knows about its synchronous standbys.
import { containsName } from '../../../election/sync-set.ts';
import type { Lsn } from '../../../model/lsn.ts';
import type { Memory } from '../../../model/memory.ts';
import { known } from '../../../model/seen.ts';
import type { Context } from '../../context/context.ts';
import { mayBeStreaming } from '../members/streaming.ts';

/** Whether fewer standbys of /sync are streaming than commits wait for. */
export function lacksVoters({ view, me }: Context): boolean {
  if (view?.sync.value.leader !== me) return false;
  const { voters, quorum } = view.sync.value;
  const streaming = view.members.filter(({ name, data }) => mayBeStreaming(data) && containsName(voters, name));
  return streaming.length < Math.max(1, voters.length - quorum);
}

/** The positions of the standbys in /sync whose agents answer. */
export function replayOfVoters({
  view,
  obs,
}: Context): readonly { readonly replayed: Lsn; readonly backlog: bigint }[] {
  return [...obs.peers].flatMap(([name, answer]) => {
    const { receivedLsn, replayedLsn: replayed } = known(answer) ?? {};
    if (replayed === undefined || !containsName(view?.sync.value.voters ?? [], name)) return [];
    return [{ replayed, backlog: (receivedLsn ?? replayed) - replayed }];
  });
}

export function votersReplayNow(ctx: Context): Memory['votersReplay'] {
  const before = ctx.mem.votersReplay;
  const voters = replayOfVoters(ctx);
  if (voters.length === 0) return before;
  const sum = voters.reduce((total, { replayed }) => total + replayed, 0n);
  if (before === undefined) return { sum, sinceMs: ctx.mem.votersMissedMs ?? ctx.nowMs };
  return before.sum === sum ? before : { sum, sinceMs: ctx.nowMs };
}
