import { needsReindex } from '../../../model/fitness.ts';
import { known } from '../../../model/seen.ts';
import { isNeverLeader } from '../../../model/tags.ts';
import { type Context, memberOf, tagsOf } from '../../context/context.ts';
import { betterOff, isWithinLag } from '../server/unfit.ts';

/** Whether another member could take over now, so that stepping down would help. */
export function isFailoverPossible(ctx: Context): boolean {
  if (betterOff(ctx, { kind: 'hung', why: 'PostgreSQL is not serving' }).length > 0) return true;
  return [...ctx.obs.peers.keys()].some((name) => isClose(ctx, name));
}

/** Uses the member's latest answer, because its published position may be a `loop_wait` old. */
function isClose(ctx: Context, name: string): boolean {
  const { view } = ctx;
  const peer = ctx.obs.peers.get(name);
  const status = peer === undefined ? undefined : known(peer);
  // With synchronous replication, /sync decides which members may take over, whatever their positions.
  if (view === undefined || status?.receivedLsn === undefined || view.sync.value.leader !== undefined) return false;
  const data = memberOf(ctx, name)?.data;
  if (isNeverLeader(tagsOf(ctx, name)) || needsReindex(data) || data?.kornak?.unfit !== undefined) return false;
  return isWithinLag(ctx, view, { timeline: status.timeline, lsn: status.receivedLsn });
}

/** The other running members, whose positions are worth requesting. */
export function membersToAsk(ctx: Context): readonly string[] {
  const others = (ctx.view?.members ?? []).filter(({ name, data }) => name !== ctx.me && data.state === 'running');
  return others.map(({ name }) => name);
}
