import { atMost, type Deadline, deadlineIn, within } from '../../../system/deadline.ts';
import type { Hook } from '../../access/base/options.ts';
import { programFailure, runProgram, UNKILLABLE } from '../../../system/run-program.ts';
import { accountForNamedPrograms } from '../../../system/named-programs.ts';

/** Longer than the grace period between SIGTERM and SIGKILL. */
const END_MS = 3_000;

/** Runs a user's program, and kills it with its children on timeout. Returns why it failed, or undefined on success. */
export async function runHook(
  name: string,
  { words, timeoutMs }: Hook,
  deadline: Deadline,
): Promise<string | undefined> {
  const [program = '', ...args] = words;
  const limit = atMost(deadline, timeoutMs);
  const runAs = accountForNamedPrograms();
  const running = runProgram({ program, args, inherits: true, runAs, deadline: limit });
  const result = (await within(running, limit)) ?? (await within(running, deadlineIn(deadline.clock, END_MS)));
  if (result === undefined) return `${name} timed out and could not be killed; continuing without it. ${UNKILLABLE}`;
  const title =
    runAs === undefined ? name : `${name}, which ran as postgres because that account can change the member's file,`;
  return result.kind === 'exited' && result.code === 0 ? undefined : programFailure(title, result);
}
