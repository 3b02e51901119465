// The function that executes each kind of step. Steps are fully specified, so nothing here makes a decision.
import type { Step, StepKind } from '../../core/model/plan.ts';
import { BUDGETS } from '../budgets.ts';
import {
  cancelInitialize,
  raceInitialize,
  refreshHistory,
  setInitialize,
  writeConfig,
  writeFailover,
  writeHistory,
  writeSlotRecord,
  writeStatus,
} from './cluster-keys.ts';
import type { StepContext, Perform, StepOf, StepOutcome } from './step-context.ts';
import { armGuard, clearUnguarded, markUnguarded, notePause, standDown } from './maintenance.ts';
import { abandonLease, adoptKey, disarmGuard, fence, releaseKey, resumeServer, suspendServer } from './leadership.ts';
import {
  advanceSlots,
  applySettings,
  cancelJob,
  createSlot,
  dropSlot,
  resumeReplay,
  startJob,
  tendLogicalSlots,
} from './local-work.ts';
import { answer, exit } from './requests.ts';
import { putVote, withdrawVote } from './vote.ts';
import { moveKey, takeKey } from './take-key.ts';
import { writeFailsafe } from './write-failsafe.ts';
import { armWatchdog, disarmWatchdog } from './watchdog.ts';
import { deleteSync, writeSync } from './write-sync.ts';

const PERFORM: { readonly [K in StepKind]: Perform<K> } = {
  raceInitialize,
  setInitialize,
  cancelInitialize,
  writeConfig,
  takeKey,
  moveKey,
  adoptKey,
  releaseKey,
  abandonLease,
  markUnguarded,
  standDown,
  armGuard,
  clearUnguarded,
  notePause,
  resumeReplay,
  putVote,
  withdrawVote,
  writeSync,
  deleteSync,
  writeFailover,
  writeFailsafe,
  writeStatus,
  writeHistory,
  refreshHistory,
  applySettings,
  writeSlotRecord,
  createSlot,
  dropSlot,
  advanceSlots,
  tendLogicalSlots,
  startJob,
  cancelJob,
  suspendServer,
  resumeServer,
  fence,
  disarmGuard,
  armWatchdog,
  disarmWatchdog,
  answer,
  exit,
};

/** The kind is a separate parameter so that the compiler can relate it to the step's type. */
function perform<K extends StepKind>(kind: K, step: StepOf<K>, context: StepContext): Promise<StepOutcome> {
  return PERFORM[kind](step, context);
}

export interface Undone {
  readonly step: Step;
  readonly why: string;
}

/** Executes the steps in order. Stops at the first one that fails or whose decision is too old, and returns it. */
export async function execute(steps: readonly Step[], context: StepContext): Promise<Undone | undefined> {
  const decidedMs = context.clock.bootMs();
  for (const step of steps) {
    if (context.clock.bootMs() - decidedMs > BUDGETS.steps) return { step, why: 'the earlier steps took too long' };
    const outcome = await perform(step.kind, step, context);
    if (outcome.kind === 'notDone') return { step, why: outcome.why };
  }
  return undefined;
}
