// With `carry_logical_slots`, any consumer can cause the replicas to restart. They do so one at a time, the synchronous standbys
// last, and each of those only after a spare has replaced it.
import { containsName } from '../../../election/sync-set.ts';
import type { Member } from '../../../model/cluster.ts';
import { allowsSite, siteOf, sitePolicyOf } from '../../../model/sites.ts';
import { isNeverSync } from '../../../model/sync-tags.ts';
import { isNeverLeader } from '../../../model/tags.ts';
import type { SyncInput } from '../../../sync/sync-move.ts';
import { isNostream, whomToFollow } from '../../../topology/whom-to-follow.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { runsAndStreams } from '../members/streaming.ts';

function otherReplicas({ topology, me }: Context): readonly Member[] {
  return topology.members.filter(({ name }) => name !== me && name !== topology.leader);
}

export function isListedStandby({ view }: Context, name: string): boolean {
  return containsName(view?.sync.value.voters ?? [], name);
}

function loadingOf({ data }: Member): readonly string[] {
  return data.kornak?.slots?.loading ?? [];
}

/** The other replicas that could be a synchronous standby and take over. */
export function substitutes(ctx: Context): readonly Member[] {
  const { config, topology } = ctx;
  const policy = sitePolicyOf(config.synchronousCrossSite, siteOf(topology.members, topology.leader));
  return otherReplicas(ctx)
    .filter((member) => runsAndStreams(member) && whomToFollow(topology, member.name) === topology.leader)
    .filter(({ data }) => !isNeverSync(data.tags) && !isNeverLeader(data.tags) && data.kornak?.unfit === undefined)
    .filter(({ data }) => allowsSite(policy, data.site));
}

function goesFirst(ctx: Context, member: Member): boolean {
  const { name, data } = member;
  if (!runsAndStreams(member)) {
    const isOnItsWay = ['restarting', 'starting', 'running'].includes(data.state) && data.kornak?.healing === undefined;
    return loadingOf(member).length > 0 || (isOnItsWay && !isNostream(ctx.topology, name));
  }
  if (loadingOf(member).length === 0) return false;
  return isListedStandby(ctx, name) === isListedStandby(ctx, ctx.me) ? name < ctx.me : isListedStandby(ctx, ctx.me);
}

/** Why it is not this member's turn. `dueMs` is when it began to publish that it wants to restart. */
export function whyNotMyTurn(ctx: Context, dueMs: number): string | undefined {
  const waitedMs = ctx.nowMs - dueMs;
  if (waitedMs < LIMITS.copySettleMs) return 'more slots may follow';
  if (waitedMs > LIMITS.copySlotsMs) return undefined;
  const first = otherReplicas(ctx).find((member) => goesFirst(ctx, member));
  if (first !== undefined) return `${first.name} goes first`;
  const isUnprotected = ctx.config.synchronousMode !== 'off' && ctx.view?.sync.value.voters.length === 0;
  return isUnprotected && substitutes(ctx).length > 0 ? 'the cluster has no synchronous standby yet' : undefined;
}

/**
 * For the leader: ranks a standby last that must restart for slots which another one has loaded. Like a slow standby, it stays in
 * /sync until its replacement is there.
 */
export function withLoadersLast(ctx: Context, input: SyncInput): SyncInput {
  const isLoaded = (slot: string): boolean =>
    substitutes(ctx).some(({ data }) => {
      const { ready = [], unproven = [] } = data.kornak?.slots ?? {};
      return ready.includes(slot) || unproven.includes(slot);
    });
  const names = otherReplicas(ctx)
    .filter((member) => loadingOf(member).some(isLoaded))
    .map(({ name }) => name);
  if (names.length === 0) return input;
  const members = input.members.map((member) =>
    names.includes(member.name) ? { ...member, drawback: Math.max(1, member.drawback ?? 0) } : member,
  );
  return { ...input, members };
}
