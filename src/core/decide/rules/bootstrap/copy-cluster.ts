// Decides who copies the remote cluster: the first member of a standby cluster, or a standby leader that has no data.
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { unfinishedSwitch } from '../../../model/cluster-switch.ts';
import type { FollowTarget } from '../../../model/job.ts';
import { absentMember } from '../../../stop/obstacles.ts';
import { settingsWith } from '../../actions/settings.ts';
import { takeOverOf } from '../../actions/take-over.ts';
import { type Context, isTagged } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asError, asWarning, type Ruling, startJob, withHint } from '../../context/ruling.ts';
import { remoteTarget } from '../../context/standby-cluster.ts';
import { copyMethods } from '../../questions/replica/clone-source.ts';
import { isSystemId } from '../../questions/server/system-id.ts';

function isMine({ view, me }: Context): boolean {
  return view?.initialize.value === '' && view.bootstrapper === me;
}

/** The data directory is empty, and this member holds either /initialize or the leader lock of a standby cluster. */
function isToCopy(ctx: Context): boolean {
  if (ctx.config.standbyCluster === undefined || ctx.obs.postgres.data.kind !== 'empty') return false;
  return ctx.held !== undefined || isMine(ctx);
}

const NO_SOURCE: Ruling = {
  ...asError(REPLICATION_ERRORS.noRemoteSource()),
  wakeInMs: LIMITS.primaryQuietMs,
};

/** Without a host, a replica method with `no_leader` can restore a backup. The clone job skips methods that lack it. */
function hasSource(ctx: Context): boolean {
  return remoteTarget(ctx) !== undefined || copyMethods(ctx).methods?.some((name) => name !== 'basebackup') === true;
}

/** /sync exists only while a demoted cluster may have commits that its source lacks. */
function hasNoData({ view, leader, held, obs }: Context): boolean {
  if (view === undefined || leader !== undefined || held !== undefined || obs.postgres.data.kind !== 'empty')
    return false;
  return view.sync.value.leader === undefined && view.members.every(({ data }) => data.role === 'uninitialized');
}

/** Rule C72. No member has data, so none could ever lead. The source may have another system identifier by now, as after a major upgrade. */
export function startOver(ctx: Context): Ruling | undefined {
  const { view } = ctx;
  if (view === undefined || ctx.config.standbyCluster === undefined || !isSystemId(view.initialize.value))
    return undefined;
  if (!hasNoData(ctx) || !hasSource(ctx) || unfinishedSwitch(view) !== undefined) return undefined;
  if (isTagged(ctx, ctx.me, 'nofailover')) return undefined;
  const member = absentMember(view, []);
  // Rule B75 needs no other member.
  if (member !== undefined)
    return ctx.obs.self.restoresAlone === true ? undefined : asWarning(REPLICATION_ERRORS.dataMayBeAway({ member }));
  return {
    why: 'no member of the standby cluster has data; trying to acquire the /initialize key',
    steps: [{ kind: 'raceInitialize', replaces: view.initialize.revision }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule C75. Releases /initialize after a failed clone, because another member may be able to reach the remote cluster. */
export function releaseClaim(ctx: Context): Ruling | undefined {
  if (!isToCopy(ctx) || ctx.held !== undefined || ctx.view === undefined) return undefined;
  if (ctx.mem.cloneTries === 0 || ctx.nowMs >= ctx.mem.holdOffMs) return undefined;
  const problem = REPLICATION_ERRORS.remoteCloneFailed();
  const request = ctx.obs.requests.find(({ kind }) => kind === 'bootstrap');
  return {
    ...asError(problem),
    steps: [
      { kind: 'cancelInitialize', revision: ctx.view.initialize.revision },
      ...(request === undefined
        ? []
        : [{ kind: 'answer', requestId: request.id, ok: false, text: withHint(problem) } as const]),
    ],
    memory: { bootstrapRequest: undefined },
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule C77. */
export function awaitTurn(ctx: Context): Ruling | undefined {
  const isNew = ctx.view?.initialize.revision === 0 && ctx.leader === undefined;
  if (!isNew || ctx.config.standbyCluster === undefined || ctx.obs.postgres.data.kind !== 'empty') return undefined;
  if (!hasSource(ctx)) return NO_SOURCE;
  if (ctx.nowMs >= ctx.mem.holdOffMs) return undefined;
  return {
    why: 'cloning the remote cluster failed; letting other members try first',
    wakeInMs: ctx.mem.holdOffMs - ctx.nowMs,
  };
}

/** Rule C80. */
export function cloneRemote(ctx: Context): Ruling | undefined {
  if (!isToCopy(ctx) || ctx.nowMs < ctx.mem.holdOffMs) return undefined;
  const from = remoteTarget(ctx);
  if (!hasSource(ctx)) return NO_SOURCE;
  const source = from?.member ?? 'a backup';
  const job = { kind: 'clone', from: from && unslotted(from), settings: settingsWith(ctx, undefined) } as const;
  return {
    why: `the data directory is empty; cloning the remote cluster from ${source}`,
    level: 'DEBUG',
    steps: [startJob(ctx, { ...job, ...copyMethods(ctx) }, LIMITS.cloneMs)],
    events: [
      {
        kind: 'cluster.bootstrapped',
        text: `${ctx.me} is creating the standby cluster ${ctx.obs.self.scope} from ${source}`,
      },
    ],
  };
}

/** pg_basebackup retains the WAL that it needs with its own temporary slot. */
function unslotted(from: FollowTarget): FollowTarget {
  return { ...from, slot: undefined };
}

/** Rule C85. Only this member has the finished copy, so it acquires the leader lock before it starts PostgreSQL. */
export function acquireFirstLock(ctx: Context): Ruling | undefined {
  const { data, postmaster } = ctx.obs.postgres;
  if (ctx.config.standbyCluster === undefined || !isMine(ctx) || ctx.view === undefined) return undefined;
  if (data.kind !== 'cluster' || postmaster !== undefined) return undefined;
  if (ctx.leader !== undefined || ctx.held !== undefined) return undefined;
  return {
    why: 'cloned the remote cluster; acquiring the leader lock',
    level: 'DEBUG',
    steps: [{ kind: 'takeKey', takeOver: takeOverOf(ctx, ctx.view) }],
    events: [{ kind: 'leader.acquired', text: `${ctx.me} is acquiring the leader lock of the new standby cluster` }],
    wakeInMs: LIMITS.paceMs,
  };
}
