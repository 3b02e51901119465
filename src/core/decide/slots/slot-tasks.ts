import { slotNameOf } from '../../layout/slot-name.ts';
import type { PrimaryStatus } from '../../model/local-postgres.ts';
import type { Memory } from '../../model/memory.ts';
import type { Step, StepKind } from '../../model/plan.ts';
import { announcedMoves, type AnnouncedSlots } from '../../slots/announced-moves.ts';
import { planSlots, type SlotInput } from '../../slots/plan-slots.ts';
import { statusOfLeader } from '../../slots/status-of-leader.ts';
import type { SlotMemory } from '../../slots/slot-memory.ts';
import type { Context, EventDraft } from '../context.ts';
import { LIMITS } from '../limits.ts';
import { leadsStandby } from '../standby-cluster/remote.ts';
import { slotInputOf, slotContextOf } from './slot-context.ts';

/** Something about slots that is to be done now. */
export interface SlotTask {
  readonly why: string;
  readonly steps: readonly Step[];
  readonly memory: { readonly slots: SlotMemory };
  readonly events: readonly EventDraft[];
  readonly soon: boolean;
}

interface StatusTask {
  readonly why: string;
  readonly steps: readonly Step[];
  readonly memory: Pick<Memory, 'statusAtMs'>;
}

const SLOT_STEPS: ReadonlySet<StepKind | undefined> = new Set<StepKind>([
  'createSlot',
  'dropSlot',
  'advanceSlots',
  'tendLogicalSlots',
]);

/** They stand last in every plan, so one of them that was not done has kept nothing else from being done. */
export function isSlotStep(kind: StepKind | undefined): boolean {
  return SLOT_STEPS.has(kind);
}

/** Slots made, dropped and moved; and people told, by the leader, of what contradicts itself. */
export function slotTask(ctx: Context, keepsAll: boolean): SlotTask | undefined {
  const input = slotInputOf(ctx, keepsAll);
  if (input === undefined) return undefined;
  const work = workOn(ctx, input);
  const { slots } = ctx.mem;
  const clashesReported = ctx.held === undefined ? slots.clashesReported : input.wanted.clashes.join('; ');
  return clashesReported === slots.clashesReported ? work : withClashes(work ?? nothingTo(slots), clashesReported);
}

function nothingTo(slots: SlotMemory): SlotTask {
  return { why: '', steps: [], memory: { slots }, events: [], soon: false };
}

function withClashes(work: SlotTask, clashes: string): SlotTask {
  const why = clashes === '' ? 'names and slots fit again' : clashes;
  const told: readonly EventDraft[] = clashes === '' ? [] : [{ kind: 'slots.clash', text: clashes }];
  return {
    ...work,
    why: work.why === '' ? why : `${work.why}; ${why}`,
    memory: { slots: { ...work.memory.slots, clashesReported: clashes } },
    events: [...work.events, ...told],
  };
}

function isReshaping(kind: StepKind | undefined): boolean {
  return kind === 'createSlot' || kind === 'dropSlot';
}

/** One that cannot be made or dropped ends its plan: the others are moved on in the next, or they would keep WAL for ever. */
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
  return {
    why: plan.why === '' || steps[0] !== plan.steps[0] ? 'slots moved on' : plan.why,
    steps,
    memory: { slots: { ...slots, triedMs: ctx.nowMs, tendedMs: isTended ? ctx.nowMs : slots.tendedMs } },
    events: isDrop ? [{ kind: 'slots.dropped', text: `${ctx.me}: ${plan.why}` }] : [],
    soon: steps.some((step) => isReshaping(step.kind)),
  };
}

/**
 * While the store is silent and the leader goes on with the leave of all: what its slots' positions are comes to the others with
 * its questions, and how far the others are comes to it with their answers.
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
    why: 'slots moved on, as the members tell each other without the store',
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
  // Logical slots of a primary are moved by their clients alone.
  const actual = primary.slots.filter((slot) => slot.kind === 'physical');
  const positions = Object.fromEntries([...held.reached].map(([name, lsn]) => [slotNameOf(name), lsn]));
  return { actual, positions, reachedLsn: primary.flushLsn, broken };
}

/** Of a standby cluster's leader it is what it has received. */
function leaderPosition(ctx: Context): Pick<PrimaryStatus, 'flushLsn' | 'timeline' | 'slots'> | undefined {
  const { primary, standby } = ctx;
  if (primary !== undefined || standby === undefined || !leadsStandby(ctx)) return primary;
  return { flushLsn: standby.receivedLsn, timeline: standby.timeline, slots: standby.slots };
}

/** /status: written when slots or names come or go, and as positions move, once a loop_wait. */
export function statusTask(ctx: Context): StatusTask | undefined {
  const leader = leaderPosition(ctx);
  if (leader === undefined || ctx.view === undefined || ctx.held === undefined) return undefined;
  const now = statusOfLeader(slotContextOf(ctx), leader, ctx.mem.slots.membersSeen);
  const told = ctx.view.status;
  const isSame =
    sameNames(Object.keys(now.slots), Object.keys(told.slots)) && sameNames(now.retainSlots, told.retainSlots);
  // A consumer can advance its slot while no WAL is written.
  const isSlotMoved = Object.keys(ctx.config.permanentSlots).some((name) => told.slots[name] !== now.slots[name]);
  const moved = (told.optime !== now.optime || isSlotMoved) && ctx.nowMs - ctx.mem.statusAtMs >= ctx.config.loopWaitMs;
  if (isSame && !moved) return undefined;
  return {
    why: 'position told',
    steps: [{ kind: 'writeStatus', term: ctx.held.term, timeline: leader.timeline, ...now }],
    memory: { statusAtMs: ctx.nowMs },
  };
}

function sameNames(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((name) => b.includes(name));
}
