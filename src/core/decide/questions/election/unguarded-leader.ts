// The last leader left its PostgreSQL unguarded in maintenance mode, and its agent has not returned. Nothing will stop that server,
// so a replica may take over only if the server cannot acknowledge another commit.
import { HA_ERRORS } from '../../../../errors/ha.ts';
import { unguardedLeaderOf } from '../../../election/unguarded.ts';
import { containsName } from '../../../election/union.ts';
import type { ClusterView, UnguardedMark } from '../../../model/cluster.ts';
import type { RemoteServer } from '../../../model/inspection.ts';
import type { Upstream } from '../../../model/local-postgres.ts';
import { parseSyncNames } from '../../../sync/sync-names.ts';
import { waitsForStandby } from '../../../sync/waiting-commits.ts';
import { sameUpstream, upstreamOf } from '../../../topology/upstream.ts';
import type { Context, Ruling } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { vacant, type Vacant } from './vacant.ts';

interface Obstacle extends Vacant {
  readonly mark: UnguardedMark;
}

/** An operator who names this member as the candidate overrides the marker. */
function obstacle(ctx: Context): Obstacle | undefined {
  const it = vacant(ctx);
  if (it === undefined || it.view.failover.value?.candidate === ctx.me) return undefined;
  const mark = unguardedLeaderOf(it.view, ctx.me);
  return mark && { ...it, mark };
}

/** The server's address, or the reason why nothing that it could report would make a takeover safe. */
function addressOf({ me }: Context, { view, mark }: Obstacle): Upstream | string {
  const { leader, voters } = view.sync.value;
  if (leader !== mark.name || view.term.value?.name !== mark.name || voters.length === 0)
    return 'it has no synchronous standby';
  if (!containsName(voters, me)) return 'only one of its synchronous standbys can check it';
  const streaming = view.members.find(
    ({ name, data }) => containsName(voters, name) && data.kornak?.can.includes('pledge') !== true,
  );
  if (streaming !== undefined) return `${streaming.name} does not run Kornak and may still acknowledge its commits`;
  return upstreamOf(mark.connUrl) ?? 'its address was not recorded';
}

/** Undefined if the server cannot acknowledge a commit once a quorum of the voters has stopped streaming from it. */
function dangerOf(server: RemoteServer, { sync }: ClusterView): string | undefined {
  if (server.kind === 'down') return undefined;
  if (server.kind === 'unknown') return `it cannot be checked (${server.why})`;
  if (!waitsForStandby(server.synchronousCommit))
    return `it runs with synchronous_commit = ${server.synchronousCommit}`;
  const { voters, quorum } = sync.value;
  const { names, count } = parseSyncNames(server.syncNames);
  const votersPerCommit = count - names.filter((name) => !containsName(voters, name)).length;
  if (votersPerCommit >= Math.max(1, voters.length - quorum)) return undefined;
  return `it runs with synchronous_standby_names = '${server.syncNames}', which does not cover ${voters.join(', ')}`;
}

/** The server that the runtime should keep inspecting, so that the result is fresh when the election ends. */
export function serverToInspect(ctx: Context): Upstream | undefined {
  const it = ctx.paused ? undefined : obstacle(ctx);
  const address = it && addressOf(ctx, it);
  return typeof address === 'string' ? undefined : address;
}

function refuse({ name }: UnguardedMark, danger: string): Ruling {
  const problem = HA_ERRORS.unguardedLastLeader({ member: name, danger });
  return { why: problem.message, level: 'ERROR', problem, wakeInMs: LIMITS.primaryQuietMs };
}

export function unguardedLeader(ctx: Context): Ruling | undefined {
  const it = obstacle(ctx);
  if (it === undefined) return undefined;
  const address = addressOf(ctx, it);
  if (typeof address === 'string') return refuse(it.mark, address);
  const { inspection } = ctx.obs;
  if (inspection === undefined || inspection.askedMs < it.sinceMs || !sameUpstream(inspection.address, address))
    return checking(it.mark);
  const danger = dangerOf(inspection.server, it.view);
  if (danger !== undefined) return refuse(it.mark, danger);
  return ctx.nowMs - inspection.askedMs > LIMITS.inspectionFreshMs ? checking(it.mark) : undefined;
}

function checking({ name }: UnguardedMark): Ruling {
  return {
    why: `checking whether PostgreSQL on ${name}, left unguarded in maintenance mode, can still acknowledge commits`,
    wakeInMs: LIMITS.paceMs,
  };
}
