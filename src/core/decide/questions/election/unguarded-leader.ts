// The last leader left its PostgreSQL unguarded in maintenance mode, and its agent has not returned. Nothing will stop that server,
// so a replica may take over only if the server cannot acknowledge another commit.
import { failed, type Result, succeeded } from '../../../basics/result.ts';
import { unguardedLeaderOf } from '../../../election/unguarded.ts';
import { containsName } from '../../../election/sync-set.ts';
import type { UnguardedMark } from '../../../model/cluster.ts';
import type { Upstream } from '../../../model/local-postgres.ts';
import { upstreamOf } from '../../../topology/upstream.ts';
import type { Context } from '../../context/context.ts';
import { vacant, type Vacant } from './vacant.ts';

interface Obstacle extends Vacant {
  readonly mark: UnguardedMark;
}

/** An operator who names this member as the candidate overrides the marker. */
export function markedLastLeader(ctx: Context): Obstacle | undefined {
  const it = vacant(ctx);
  if (it === undefined || it.view.failover.value?.candidate === ctx.me) return undefined;
  const mark = unguardedLeaderOf(it.view, ctx.me);
  return mark && { ...it, mark };
}

/** The server's address, or the reason why nothing that it could report would make a takeover safe. */
export function addressToInspect({ me }: Context, { view, mark }: Obstacle): Result<Upstream> {
  const { leader, voters } = view.sync.value;
  if (leader !== mark.name || view.term.value?.name !== mark.name || voters.length === 0)
    return failed('it has no synchronous standby');
  if (!containsName(voters, me)) return failed('only one of its synchronous standbys can check it');
  const streaming = view.members.find(({ name, data }) => containsName(voters, name) && data.kornak === undefined);
  if (streaming !== undefined)
    return failed(`${streaming.name} does not run Kornak and may still acknowledge its commits`);
  const address = upstreamOf(mark.connUrl);
  return address === undefined ? failed('its address was not recorded') : succeeded(address);
}

/** The server that the runtime should keep inspecting, so that the result is fresh when the election ends. */
export function serverToInspect(ctx: Context): Upstream | undefined {
  const it = ctx.paused ? undefined : markedLastLeader(ctx);
  const address = it && addressToInspect(ctx, it);
  return address?.kind === 'succeeded' ? address.value : undefined;
}
