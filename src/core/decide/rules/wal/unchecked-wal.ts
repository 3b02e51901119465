// Decides whether a crashed primary hands over when its WAL cannot be checked. A check that could not run does not
// count as passed (docs/adr/0039-check-wal-before-recovery.md).
import { probedPosition } from '../../../election/contenders.ts';
import { containsName } from '../../../election/sync-set.ts';
import { hasWalCheckFailed } from '../../../model/memory/wal.ts';
import { waitsForStandby } from '../../../model/waiting-commits.ts';
import { releaseStep } from '../../actions/release.ts';
import { type Context, controlOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { betterOff } from '../../questions/members/could-lead.ts';
import { synchronousVoters } from '../../questions/members/sync-standbys.ts';
import { leaderLine } from '../../questions/replica/leader-line.ts';

/** Enough synchronous standbys for an election have answered since the crash, and one of them may lead. */
function canStandbyTakeOver(ctx: Context): boolean {
  const voters = synchronousVoters(ctx);
  const running = [...ctx.obs.peers].flatMap(([name, answer]) => {
    if (answer.kind !== 'seen' || answer.atMs < (ctx.mem.goneMs ?? Infinity) || !containsName(voters, name)) return [];
    return answer.value.role === 'replica' && probedPosition(answer.value) !== undefined ? [name] : [];
  });
  const candidates = betterOff(ctx, { kind: 'hung', why: 'its WAL could not be checked' });
  return running.length > (ctx.view?.sync.value.quorum ?? 0) && candidates.some(({ name }) => running.includes(name));
}

/** Rule K55. This protects commits, so it applies even where a handover is slower than a restart, or costs a clone. */
export function handOverUnchecked(ctx: Context): Ruling | undefined {
  const { held, mem } = ctx;
  if (!hasWalCheckFailed(mem) || controlOf(ctx) === undefined) return undefined;
  if (held === undefined) return awaitSuccessor(ctx);
  if (mem.servingTerm !== held.term) return undefined;
  if (!canStandbyTakeOver(ctx)) return awaitEtcd(ctx);
  const text = `${ctx.me} is releasing the leader lock: its WAL could not be checked after a crash`;
  return {
    why: text,
    level: 'DEBUG',
    steps: [releaseStep(ctx, held.term, undefined)],
    memory: { standAsideUntilMs: ctx.nowMs + LIMITS.unfitAsideMs, resignedTerm: held.term, switchover: undefined },
    events: [{ kind: 'leader.released', text, level: 'WARNING', evidence: { reign: held.term } }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Waits a limited time while /sync is unknown, because a standby may be able to take over once etcd answers. */
function awaitEtcd({ view, obs, mem, nowMs }: Context): Ruling | undefined {
  const isSyncUnknown = view === undefined || obs.unsettled.has('sync');
  const hadStandbys = (mem.syncNamesSeen ?? '') !== '' && waitsForStandby(mem.synchronousCommit);
  if (!isSyncUnknown || !hadStandbys || nowMs - mem.walCheckedMs >= LIMITS.uncheckedWalMs) return undefined;
  return {
    why: 'the WAL could not be checked; waiting for etcd before recovery',
    probe: nowMs - mem.probedMs >= LIMITS.crashProbeMs ? mem.lastStandbys : [],
    wakeInMs: LIMITS.paceMs,
  };
}

/** The crash recovery before a rewind shows where the WAL ends. A start as a standby would take its place. */
function awaitSuccessor(ctx: Context): Ruling | undefined {
  if (ctx.nowMs >= ctx.mem.standAsideUntilMs || leaderLine(ctx) !== undefined) return undefined;
  return { why: 'the WAL could not be checked; waiting for a standby to be promoted', wakeInMs: LIMITS.primaryQuietMs };
}
