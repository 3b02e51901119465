// Decides what a serving primary does when nothing is wrong. P10 runs all the routine tasks that are due in one plan.
import { lsnToText } from '../../../model/lsn.ts';
import type { Memory } from '../../../model/memory.ts';
import { isMigrating } from '../../../model/migration.ts';
import type { Step } from '../../../model/plan.ts';
import { hasNewSettings, settingsGiven, settingsWith } from '../../actions/settings.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { isLeaseOutdated } from '../../questions/lease/lease-length.ts';
import { checkpointTask } from '../../tasks/checkpoint-task.ts';
import { failsafeTask } from '../../tasks/failsafe-task.ts';
import { recordTask } from '../../tasks/record-task.ts';
import { slotTask, statusTask } from '../../tasks/slot-tasks.ts';
import { standbySlotsTask } from '../../tasks/standby-slots-task.ts';
import { syncTask } from '../../tasks/sync-task.ts';
import { type Leading, levelOfTasks, type Task } from '../../tasks/task.ts';

/** When /history is cleared, the event records this many of its newest entries. */
const ENDS_RECORDED = 20;

function leading(ctx: Context): Leading | undefined {
  if (
    ctx.held === undefined ||
    ctx.primary === undefined ||
    ctx.view === undefined ||
    ctx.view.revision < ctx.held.term
  )
    return undefined;
  return { ctx, held: ctx.held, primary: ctx.primary };
}

function historyTask({ ctx, held, primary }: Leading): Task | undefined {
  const { value: entries = [], revision } = ctx.view?.history ?? { revision: 0 };
  if (primary.timeline === 1 && entries.length > 0) {
    // This happens after pg_upgrade. `check_timeline` would compare every standby with the old cluster's timeline.
    const steps = [{ kind: 'writeHistory', term: held.term, entries: [], revision }] as const;
    const why = 'clearing /history, because the primary is on timeline 1';
    const ends = entries.slice(-ENDS_RECORDED).map(({ timeline, lsn }) => `${timeline} at ${lsnToText(lsn)}`);
    const record = { kind: 'history.emptied', text: why, evidence: { ends: ends.join('; ') } } as const;
    return { why, level: 'DEBUG', steps, events: ctx.obs.undone === 'writeHistory' ? [] : [record], soon: true };
  }
  // Diverged members wait for /history, so it is checked on every cycle, in case it was changed in the meantime.
  if (primary.timeline === 1 || (revision > held.term && entries.length > 0)) {
    if (ctx.mem.historyTerm === held.term) return undefined;
    return { why: '/history is up to date', level: 'DEBUG', steps: [], memory: { historyTerm: held.term } };
  }
  return {
    why: 'writing the timeline history to /history',
    level: 'DEBUG',
    steps: [{ kind: 'refreshHistory', term: held.term }],
    soon: true,
  };
}

/** Without /sync only the lease detects a dead leader, so it is shortened before synchronous mode ends. */
function awaitsShortLease(ctx: Context): boolean {
  return ctx.config.synchronousMode === 'off' && isLeaseOutdated(ctx);
}

function settingsTask({ ctx, primary }: Leading): Task | undefined {
  if (!hasNewSettings(ctx)) return undefined;
  // The new settings would end the wait for standbys that /sync still allows to replace this primary.
  if (awaitsShortLease(ctx) && ctx.view?.sync.value.leader !== undefined) return undefined;
  const isManaged = ctx.config.synchronousMode !== 'off' || ctx.config.standbyCluster !== undefined;
  const syncNames = primary.sync.names === '' || !isManaged ? undefined : primary.sync.names;
  return {
    why: 'applying the changed configuration',
    steps: [
      {
        kind: 'applySettings',
        settings: settingsWith(ctx, syncNames),
        callback: { action: 'on_reload', role: 'primary' },
      },
    ],
    memory: settingsGiven(ctx),
  };
}

/** In maintenance mode a primary may remain in a standby cluster. Its synchronous standbys are then left unchanged. */
function syncUnlessDemoted(leadership: Leading): Task | undefined {
  const { ctx } = leadership;
  // Standbys have no member key until their agents start, and /sync in the old store must stay true for an abort.
  if (isMigrating(ctx.view)) return undefined;
  if (awaitsShortLease(ctx)) return undefined;
  return ctx.config.standbyCluster === undefined ? syncTask(leadership) : undefined;
}

const TASKS: readonly ((lead: Leading) => Task | undefined)[] = [
  syncUnlessDemoted,
  checkpointTask,
  recordTask,
  ({ ctx }) => statusTask(ctx),
  failsafeTask,
  (leadership) => settingsTask(leadership) ?? standbySlotsTask(leadership),
  // Near the end, so that an unreadable history file blocks only the slot work.
  historyTask,
  // Last, so that a slot that cannot be dropped blocks nothing else.
  ({ ctx }) => slotTask(ctx, false),
];

/**
 * Merges two reloads. The first has the complete configuration, and the second would revert
 * `synchronous_standby_names`.
 */
function withoutSecondSettings(steps: readonly Step[]): readonly Step[] {
  const [first, second] = steps.filter((step) => step.kind === 'applySettings');
  if (first === undefined || second === undefined) return steps;
  const merged = steps.map((step) => (step === first ? { ...second, ...first } : step));
  return merged.filter((step) => step !== second);
}

/** Rule P10. */
export function upkeep(ctx: Context): Ruling | undefined {
  const leadership = leading(ctx);
  if (leadership === undefined) return undefined;
  const tasks = TASKS.map((task) => task(leadership)).filter((task) => task !== undefined);
  if (tasks.length === 0) return undefined;
  return {
    why: tasks.map((task) => task.why).join('; '),
    level: levelOfTasks(tasks),
    steps: withoutSecondSettings(tasks.flatMap((task) => task.steps)),
    memory: tasks.reduce<Partial<Memory>>((all, task) => ({ ...all, ...task.memory }), {}),
    events: tasks.flatMap((task) => task.events ?? []),
    probe: tasks.flatMap((task) => task.probe ?? []),
    wakeInMs: tasks.some((task) => task.soon === true) ? LIMITS.paceMs : LIMITS.primaryQuietMs,
  };
}

/** Rule P90. */
export function stayLeader(ctx: Context): Ruling | undefined {
  if (ctx.held === undefined || ctx.primary === undefined) return undefined;
  return { why: `no action. I am (${ctx.me}), the leader with the lock`, wakeInMs: LIMITS.primaryQuietMs };
}
