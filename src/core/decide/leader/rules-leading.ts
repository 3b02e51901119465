import { lsnToText } from '../../model/lsn.ts';
import type { Memory } from '../../model/memory.ts';
import type { Step } from '../../model/plan.ts';
import { syncTask } from './sync-task.ts';
import type { Context, Rule, Ruling } from '../context.ts';
import { hasNewSettings, settingsGiven, settingsWith, startJob } from '../context.ts';
import type { Task, Leading } from './leading.ts';
import { failsafeTask } from '../failsafe/failsafe-task.ts';
import { LIMITS } from '../limits.ts';
import { slotTask, statusTask } from '../slots/slot-tasks.ts';
import { isLeaseOutdated } from '../lease/lease-length.ts';

/** Of a history that is emptied, the newest so many ends of timelines stay in the events. */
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
    // After pg_upgrade: check_timeline would hold every standby to the old cluster's number.
    const steps = [{ kind: 'writeHistory', term: held.term, entries: [], revision }] as const;
    const why = 'timeline 1 has no history: /history is emptied';
    const ends = entries.slice(-ENDS_RECORDED).map(({ timeline, lsn }) => `${timeline} at ${lsnToText(lsn)}`);
    const record = { kind: 'history.emptied', text: why, evidence: { ends: ends.join('; ') } } as const;
    return { why, steps, events: ctx.obs.undone === 'writeHistory' ? [] : [record], soon: true };
  }
  // Whoever has diverged waits for it: what somebody made of it meanwhile is looked at as well.
  if (primary.timeline === 1 || (revision > held.term && entries.length > 0)) {
    if (ctx.mem.historyTerm === held.term) return undefined;
    return { why: 'the history is told', steps: [], memory: { historyTerm: held.term } };
  }
  return {
    why: 'the history of the new timeline is told',
    steps: [{ kind: 'refreshHistory', term: held.term }],
    soon: true,
  };
}

/** After it, pg_control names the new timeline, and the checkpointer is free for the first synchronous standby. */
function checkpointTask({ ctx, held }: Leading): Task | undefined {
  if (ctx.mem.checkpointTerm === held.term || ctx.obs.job !== undefined) return undefined;
  const { ended } = ctx.obs;
  if (ended?.job.kind === 'checkpoint' && ended.outcome.kind === 'done' && ended.startedMs >= held.takenMs) {
    return {
      why: 'checkpoint after the promotion done',
      steps: [],
      memory: { checkpointTerm: held.term },
      soon: true,
    };
  }
  if (ctx.nowMs < ctx.mem.holdOffMs) return undefined;
  return { why: 'checkpoint after the promotion', steps: [startJob(ctx, { kind: 'checkpoint' }, LIMITS.checkpointMs)] };
}

function settingsTask({ ctx, primary }: Leading): Task | undefined {
  if (!hasNewSettings(ctx)) return undefined;
  const isManaged = ctx.config.synchronousMode !== 'off' || ctx.config.standbyCluster !== undefined;
  const syncNames = primary.sync.names === '' || !isManaged ? undefined : primary.sync.names;
  return {
    why: 'changed configuration applied',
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

/** In pause a primary may be left in what is to be a standby cluster: whom its commits wait for stays as it is. */
function syncUnlessDemoted(reigning: Leading): Task | undefined {
  const { ctx } = reigning;
  // Without /sync only the lease detects a dead leader, so it is shortened first.
  if (ctx.config.synchronousMode === 'off' && isLeaseOutdated(ctx)) return undefined;
  return ctx.config.standbyCluster === undefined ? syncTask(reigning) : undefined;
}

const TASKS: readonly ((lead: Leading) => Task | undefined)[] = [
  syncUnlessDemoted,
  checkpointTask,
  ({ ctx }) => statusTask(ctx),
  failsafeTask,
  settingsTask,
  // A history file that cannot be read keeps nothing but slots from being done.
  historyTask,
  // Last: a slot that cannot be dropped keeps nothing else from being done.
  ({ ctx }) => slotTask(ctx, false),
];

/** The first carries the whole configuration already; a second would take back whom commits wait for. */
function withoutSecondSettings(steps: readonly Step[]): readonly Step[] {
  const [first, second] = steps.filter((step) => step.kind === 'applySettings');
  if (first === undefined || second === undefined) return steps;
  const merged = steps.map((step) => (step === first ? { ...second, ...first } : step));
  return merged.filter((step) => step !== second);
}

function upkeep(ctx: Context): Ruling | undefined {
  const reigning = leading(ctx);
  if (reigning === undefined) return undefined;
  const tasks = TASKS.map((task) => task(reigning)).filter((task) => task !== undefined);
  if (tasks.length === 0) return undefined;
  return {
    why: tasks.map((task) => task.why).join('; '),
    level: tasks.find((task) => task.level !== undefined)?.level,
    steps: withoutSecondSettings(tasks.flatMap((task) => task.steps)),
    memory: tasks.reduce<Partial<Memory>>((all, task) => ({ ...all, ...task.memory }), {}),
    events: tasks.flatMap((task) => task.events ?? []),
    probe: tasks.flatMap((task) => task.probe ?? []),
    wakeInMs: tasks.some((task) => task.soon === true) ? LIMITS.paceMs : LIMITS.primaryQuietMs,
  };
}

function lead(ctx: Context): Ruling | undefined {
  if (ctx.held === undefined || ctx.primary === undefined) return undefined;
  return { why: `no action. I am (${ctx.me}), the leader with the lock`, wakeInMs: LIMITS.primaryQuietMs };
}

export const LEADING_RULES: readonly Rule[] = [
  { id: 'P10', title: 'upkeep: sync standbys, checkpoint, slots, history, position, settings', match: upkeep },
  { id: 'P90', title: 'lead', match: lead },
];
