// Tells a turn that failed before it changed its node from one that needs an operator.
import { reasonOf } from '../../core/basics/thrown.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { WINDOW_ERRORS } from '../../errors/features/window.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { Refusal } from '../../system/refusal.ts';
import { readIfPresent } from '../../system/write-file.ts';
import { StepFailure } from '../apply/step-failure.ts';
import type { Action } from '../plan/step.ts';

/** The turn has installed nothing, and PostgreSQL has kept running. */
export class UnchangedTurn extends Refusal {
  /** An operator has cancelled the turn or its switchover, so it must not begin again in this window. */
  readonly isCancelled: boolean;

  constructor(host: string, reason: string, isCancelled: boolean) {
    super(WINDOW_ERRORS.postponed({ host, reason }));
    this.isCancelled = isCancelled;
  }
}

interface NewTurn {
  readonly name: string;
  readonly dataDir: string;
  readonly execute: (steps: readonly Action[]) => Promise<void>;
  /** Tells the agent that no update is in progress. */
  readonly unmark: () => Promise<void>;
}

/** These steps only make the cluster ready to do without the node. */
const OPENING_KINDS: ReadonlySet<Action['kind']> = new Set(['checkWithout', 'switchover', 'waitMember', 'leaveSync']);

/**
 * Runs the steps of a turn that is not resumed. Throws UnchangedTurn if it needs no operator. That excludes a switchover that
 * failed after it had stopped PostgreSQL.
 */
export async function runNewTurn(steps: readonly Action[], { name, dataDir, execute, unmark }: NewTurn): Promise<void> {
  const firstChange = steps.findIndex(({ kind }) => !OPENING_KINDS.has(kind) && kind !== 'markReboot');
  const opening = steps.slice(0, Math.max(0, firstChange)).filter(({ kind }) => OPENING_KINDS.has(kind));
  // The file has the server's start time, and shows a shutdown that has begun.
  const readServer = (): Promise<string | undefined> => readIfPresent(`${dataDir}/postmaster.pid`);
  const before = await readServer();
  try {
    await execute(opening);
  } catch (error) {
    if (before === undefined || (await readServer()) !== before) throw error;
    await unmark();
    const { code, message } = causeOf(error);
    throw new UnchangedTurn(name, message, code === HOST_ERRORS.taskCancelled.code);
  }
  await execute(steps.filter((step) => !opening.includes(step)));
}

/** For a failed switchover, this is kornakctl's own error. */
function causeOf(error: unknown): { readonly code: string | undefined; readonly message: string } {
  if (error instanceof StepFailure && error.reported !== undefined) return error.reported;
  const [message = ''] = reasonOf(error).split('\n', 1);
  return { code: error instanceof KornakError ? error.problem.code : undefined, message };
}
