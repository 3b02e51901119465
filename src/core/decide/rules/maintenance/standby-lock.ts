// Decides whether a standby cluster gets its leader back in maintenance mode, after the lock has expired or an agent has restarted.
// Only a member for which that changes nothing may acquire the lock, and it is not promoted before the resume (rule C20).
import { isDemotedForSwitch } from '../../../model/cluster-switch.ts';
import type { ClusterView } from '../../../model/cluster.ts';
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import { sameUpstream } from '../../../topology/upstream.ts';
import { takeOverOf } from '../../actions/take-over.ts';
import { type Context, isTagged } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { remoteTarget } from '../../context/standby-cluster.ts';
import { boundMs } from '../../questions/election/grants.ts';
import { namedInPause } from '../../questions/election/named-in-pause.ts';

/** If the source is only an archive, any replica without an upstream would match, so no other member may be on record as the last leader. */
function followsSource(ctx: Context, view: ClusterView, { upstream }: StandbyStatus): boolean {
  if (ctx.config.standbyCluster === undefined || isDemotedForSwitch(view) || isTagged(ctx, ctx.me, 'nostream'))
    return false;
  const source = remoteTarget(ctx)?.upstream;
  if (source === undefined && (view.term.value?.name ?? ctx.me) !== ctx.me) return false;
  return sameUpstream(upstream, source);
}

/** The lock belongs to a requested candidate, or to a member that may run as a primary or have this cluster's last commits. */
function isForAnother({ me }: Context, view: ClusterView): boolean {
  const primaries = view.members.filter(({ data }) => data.role === 'primary' && data.state === 'running');
  if ([...primaries, ...view.unguarded].some(({ name }) => name !== me)) return true;
  return namedInPause(view) !== undefined || (view.sync.value.leader ?? me) !== me;
}

/** Rule Y78. */
export function acquireLock(ctx: Context): Ruling | undefined {
  const { view, standby, me } = ctx;
  if (!ctx.paused || view === undefined || standby === undefined) return undefined;
  if (ctx.leader !== undefined || ctx.obs.lease.kind !== 'none') return undefined;
  if (ctx.mem.rejectedConfig?.barsLock === true || boundMs(ctx) > 0) return undefined;
  if (!followsSource(ctx, view, standby) || isForAnother(ctx, view)) return undefined;
  const why = 'it already follows the remote cluster';
  return {
    why: `PAUSE: the standby cluster has no leader; this member acquires the leader lock because ${why}`,
    level: 'DEBUG',
    steps: [{ kind: 'takeKey', takeOver: takeOverOf(ctx, view) }],
    // I9: if standby_cluster is removed before the next cycle, this term must still end without a promotion.
    memory: { standbyLedMs: ctx.nowMs },
    events: [
      { kind: 'leader.acquired', text: `${me} is acquiring the leader lock in maintenance mode because ${why}` },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}
