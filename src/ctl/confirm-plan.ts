// Shows a plan and its result, as text or as JSON.
import type { Session } from './session.ts';
import type { Problem } from '../errors/problem.ts';
import { Refusal } from '../system/refusal.ts';

interface Output {
  readonly session: Session;
  readonly flags: { readonly json?: boolean; readonly dryRun?: boolean; readonly force?: boolean };
}

interface Shown {
  readonly lines: readonly string[];
  readonly plan: object;
  readonly question: string | undefined;
}

export function print({ session, flags }: Output, lines: readonly string[], document: object): void {
  for (const line of flags.json === true ? [JSON.stringify(document)] : lines) session.terminal.out(line);
}

/** Returns false for a dry run, and throws `declined` if the operator says no. */
export async function confirmPlan(
  output: Output,
  { lines, plan, question }: Shown,
  declined: Problem,
): Promise<boolean> {
  const { session, flags } = output;
  const isAsked = question !== undefined && flags.force !== true;
  if (flags.dryRun === true || flags.json !== true) print(output, lines, { plan });
  else if (isAsked) for (const line of lines) session.terminal.talk(line);
  if (flags.dryRun === true) return false;
  if (isAsked && !(await session.terminal.confirm(question))) throw new Refusal(declined);
  return true;
}
