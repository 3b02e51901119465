import { slotNameOf } from '../../basics/slot-name.ts';
import type { PrimaryStatus } from '../../model/local-postgres.ts';
import type { Memory } from '../../model/memory.ts';
import type { SlotMemory } from '../../model/memory/slots.ts';
import type { Step, StepKind } from '../../model/plan.ts';
import { announcedMoves, type AnnouncedSlots } from '../../slots/announced-moves.ts';
import { isSlotStep, planSlots, type SlotInput } from '../../slots/plan-slots.ts';
import { statusOfLeader } from '../../slots/status-of-leader.ts';
import type { Context } from '../context/context.ts';
import { LIMITS } from '../context/limits.ts';
import type { EventDraft, Ruling } from '../context/ruling.ts';
import { leadsStandby } from '../context/standby-cluster.ts';
import { slotInputOf, slotContextOf } from '../questions/slots/slot-context.ts';
import { confirmedNow } from '../questions/wal/record-evidence.ts';

/** Slot work that is due now. */
export interface SlotTask {
  readonly why: string;
  readonly level: Ruling['level'];
  readonly steps: readonly Step[];
  readonly memory: { readonly slots: SlotMemory };
  readonly events: readonly EventDraft[];
  readonly soon: boolean;
}

interface StatusTask {
  readonly why: string;
  readonly level: 'DEBUG';
  readonly steps: readonly Step[];
  readonly memory: Pick<Memory, 'statusAtMs'>;
}

/** Creates, drops and advances slots. The leader also reports conflicts between names and settings. */
export function slotTask(ctx: Context, keepsAll: boolean): SlotTask | undefined {
  const input = slotInputOf(ctx, keepsAll);
  if (input === undefined) return undefined;
  const work = workOn(ctx, input);
  const { slots } = ctx.mem;
  const clashesReported = ctx.held === undefined ? slots.clashesReported : input.wanted.clashes.join('; ');
  return clashesReported === slots.clashesReported ? work : withClashes(work ?? emptyTask(slots), clashesReported);
}

function emptyTask(slots: SlotMemory): SlotTask {
  return { why: '', level: 'DEBUG', steps: [], memory: { slots }, events: [], soon: false };
}

function withClashes(work: SlotTask, clashes: string): SlotTask {
  const why = clashes === '' ? 'the slot and member name conflicts are resolved' : clashes;
  const events: readonly EventDraft[] = clashes === '' ? [] : [{ kind: 'slots.clash', text: clashes }];
  return {
    ...work,
    why: work.why === '' ? why : `${work.why}; ${why}`,
    level: clashes === '' ? undefined : work.level,
    memory: { slots: { ...work.memory.slots, clashesReported: clashes } },
    events: [...work.events, ...events],
  };
}

function isReshaping(kind: StepKind | undefined): boolean {
  return kind === 'createSlot' || kind === 'dropSlot';
}

/** A failed create or drop ends its plan. The next plan advances the other slots, or they would retain WAL forever. */
function stepsToTry({ obs, mem, nowMs }: Context, planned: readonly Step[]): readonly Step[] {
  const moves = planned.filter((step) => !isReshaping(step.kind));
  if (isReshaping(obs.undone) && moves.length > 0) return moves;
  return isSlotStep(obs.undone) && nowMs - mem.slots.triedMs < LIMITS.slotPauseMs ? [] : planned;
}

function workOn(ctx: Context, input: SlotInput): SlotTask | undefined {
  const { slots } = ctx.mem;
  const plan = planSlots(input);
  const isTending = ctx.nowMs - slots.tendedMs < LIMITS.logicalPauseMs;
  const steps = stepsToTry(ctx, plan?.steps ?? []).filter((step) => step.kind !== 'tendLogicalSlots' || !isTending);
  if (plan === undefined || steps.length === 0) return undefined;
  const isTended = steps.some((step) => step.kind === 'tendLogicalSlots');
  const isDrop = steps.some((step) => step.kind === 'dropSlot') && ctx.obs.undone !== 'dropSlot';
  const isRoutine = plan.why === '' || steps[0] !== plan.steps[0];
  return {
    why: isRoutine ? 'advancing replication slots' : plan.why,
    level: isRoutine || isDrop ? 'DEBUG' : undefined,
    steps,
    memory: { slots: { ...slots, triedMs: ctx.nowMs, tendedMs: isTended ? ctx.nowMs : slots.tendedMs } },
    events: isDrop ? [{ kind: 'slots.dropped', text: `${ctx.me}: ${plan.why}` }] : [],
    soon: steps.some((step) => isReshaping(step.kind)),
  };
}

/**
 * Advances slots in failsafe mode, without etcd. The leader's failsafe requests carry its slot positions, and the
 * responses carry each member's position.
 */
export function announcedSlotTask(ctx: Context): SlotTask | undefined {
  const announced = announcedSlots(ctx);
  const { slots } = ctx.mem;
  if (announced === undefined || ctx.nowMs - slots.triedMs < LIMITS.slotPauseMs) return undefined;
  const isTending = ctx.nowMs - slots.tendedMs < LIMITS.logicalPauseMs;
  const steps = announcedMoves(announced).filter((step) => step.kind !== 'tendLogicalSlots' || !isTending);
  if (steps.length === 0) return undefined;
  const isTended = steps.some((step) => step.kind === 'tendLogicalSlots');
  return {
    why: 'advancing replication slots to the positions exchanged in failsafe mode',
    level: 'DEBUG',
    steps,
    memory: { slots: { ...slots, triedMs: ctx.nowMs, tendedMs: isTended ? ctx.nowMs : slots.tendedMs } },
    events: [],
    soon: false,
  };
}

function announcedSlots({ obs, primary, standby, held }: Context): AnnouncedSlots | undefined {
  const { grant, postgres } = obs;
  const broken = postgres.brokenSlots ?? {};
  if (standby !== undefined && grant.kind === 'given') {
    const { slots: actual, replayedLsn: reachedLsn } = standby;
    return { actual, positions: grant.slots ?? {}, reachedLsn, broken };
  }
  if (primary === undefined || held?.reached === undefined) return undefined;
  // On a primary, only their consumers advance logical slots.
  const actual = primary.slots.filter((slot) => slot.kind === 'physical');
  const positions = Object.fromEntries([...held.reached].map(([name, lsn]) => [slotNameOf(name), lsn]));
  return { actual, positions, reachedLsn: primary.flushLsn, broken };
}

/** For a standby leader, the position is the last WAL received. */
function leaderPosition(ctx: Context): Pick<PrimaryStatus, 'flushLsn' | 'timeline' | 'slots'> | undefined {
  const { primary, standby } = ctx;
  if (primary !== undefined || standby === undefined || !leadsStandby(ctx)) return primary;
  return { flushLsn: standby.receivedLsn, timeline: standby.timeline, slots: standby.slots };
}

/** Writes /status when the set of slots changes, and at most once per `loop_wait` when positions advance. */
export function statusTask(ctx: Context): StatusTask | undefined {
  const leader = leaderPosition(ctx);
  if (leader === undefined || ctx.view === undefined || ctx.held === undefined) return undefined;
  const context = slotContextOf(ctx);
  const now = statusOfLeader(context, leader, ctx.mem.slots.membersSeen);
  const published = ctx.view.status;
  const isSame =
    published.currentSite === ctx.obs.self.site &&
    sameNames(Object.keys(now.slots), Object.keys(published.slots)) &&
    sameNames(now.retainSlots, published.retainSlots);
  // A consumer can advance its slot while no WAL is written.
  const isSlotMoved = Object.keys(context.settings.permanentSlots).some(
    (name) => published.slots[name] !== now.slots[name],
  );
  const moved =
    (published.optime !== now.optime || isSlotMoved) && ctx.nowMs - ctx.mem.statusAtMs >= ctx.config.loopWaitMs;
  if (isSame && !moved) return undefined;
  return {
    why: 'publishing the WAL position to /status',
    level: 'DEBUG',
    steps: [
      {
        kind: 'writeStatus',
        term: ctx.held.term,
        timeline: leader.timeline,
        ...now,
        confirmed: confirmedNow(ctx, ctx.view),
      },
    ],
    memory: { statusAtMs: ctx.nowMs },
  };
}

function sameNames(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((name) => b.includes(name));
}
