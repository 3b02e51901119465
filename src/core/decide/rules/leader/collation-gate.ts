// Decides when an elected standby with another collation library may be promoted: only when nothing can write to its
// outdated indexes.
import { lacksRecord } from '../../../election/wal-evidence.ts';
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import { stopPatience } from '../../actions/planned-stop.ts';
import { releaseStep } from '../../actions/release.ts';
import { settingsGiven, settingsWith } from '../../actions/settings.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { type Ruling, startJob } from '../../context/ruling.ts';

/** Counts as an attempt to promote, so that L30 limits the repetitions. */
function restartWithoutWorkers(ctx: Context, term: number, { receivedLsn }: StandbyStatus): Ruling {
  const patience = stopPatience(ctx);
  const startWithinMs = Math.max(ctx.config.primaryStartTimeoutMs, LIMITS.takeUpMs);
  const job = { kind: 'restart', role: 'standby', follow: undefined, settings: settingsWith(ctx, undefined) } as const;
  const text = 'restarting PostgreSQL without subscriptions and scheduled jobs before the promotion';
  return {
    why: text,
    level: 'DEBUG',
    steps: [startJob(ctx, { ...job, patience, startWithinMs }, patience.idleMs + patience.totalMs + startWithinMs)],
    memory: {
      ...settingsGiven(ctx),
      restart: { requestId: undefined, outcome: undefined },
      startedFollowing: undefined,
      promoteTries: ctx.mem.promoteTries + 1,
      gateRestart: undefined,
      electedWith: { term, lsn: receivedLsn },
    },
    events: [{ kind: 'restart.started', text }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** The restarted server reads its WAL from disk again. If it finds less, the election that it won no longer holds. */
function electedWal(
  { mem: { electedWith } }: Context,
  term: number,
  standby: StandbyStatus,
): 'replaying' | 'lost' | undefined {
  if (electedWith?.term !== term || standby.receivedLsn >= electedWith.lsn) return undefined;
  const { timeline, receivedLsn: lsn } = standby;
  if (standby.replayedAll)
    return lacksRecord({ timeline, lsn }, { timeline, lsn: electedWith.lsn }) ? 'lost' : undefined;
  // Only the promotion ends a delayed or blocked replay.
  return standby.replayStall === undefined ? 'replaying' : undefined;
}

/** Rule L37. */
export function prepareGate(ctx: Context): Ruling | undefined {
  const { held, standby, config, obs } = ctx;
  if (held === undefined || standby === undefined || config.standbyCluster !== undefined) return undefined;
  const wakeInMs = LIMITS.paceMs;
  const wal = electedWal(ctx, held.term, standby);
  if (wal === 'replaying') return { why: 'replaying WAL before the promotion', wakeInMs };
  if (wal === 'lost') {
    const why = 'the WAL ends earlier than before the restart; releasing the leader lock for a new election';
    return { why, level: 'WARNING', steps: [releaseStep(ctx, held.term, undefined)], wakeInMs };
  }
  const step = obs.postgres.fitness?.gate;
  // I12: subscriptions start with the promotion, and would write to indexes that are sorted by the other library.
  if (step === 'stopWorkers') return restartWithoutWorkers(ctx, held.term, standby);
  return step && { why: 'checking the collations before the promotion', wakeInMs };
}
