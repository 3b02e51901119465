// Shows a plan, handles --dry-run and --force, and asks. The result is printed in the same format as the plan.
import { unconfirmedLines } from '../client/operations/confirmed.ts';
import { oneLine } from '../core/basics/one-line.ts';
import type { Problem } from '../errors/problem.ts';
import { Refusal } from '../system/refusal.ts';
import type { Session } from './session.ts';
import type { Terminal } from './terminal/terminal.ts';

export interface PlanFlags {
  readonly force?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
  readonly json?: boolean;
}

interface Plan {
  readonly lines?: readonly string[];
  /** What a dry run prints for --json. Without it, the lines are printed for --json too. */
  readonly document?: object;
  /** Completes the sentence "Dry run: would …". */
  readonly action?: string;
  /** The default is "Apply this plan?". */
  readonly question?: string | undefined;
  /** What the operator must type instead of "yes". */
  readonly answer?: string;
  /** The operator can ask to see this before answering. */
  readonly details?: string;
  /** False for a plan that is carried out without a question. */
  readonly needsAnswer?: boolean;
  /** The command's error if the operator declines. Undefined for a command that chooses its exit code itself. */
  readonly declined: Problem | undefined;
}

/** Returns whether to carry out the plan: false after a dry run. Throws `declined` if the operator says no. */
export async function confirmPlan(plan: Plan, flags: PlanFlags, terminal: Terminal): Promise<boolean> {
  const isAsked = asks(plan, flags);
  show(plan, flags, isAsked, terminal);
  if (flags.dryRun === true) return false;
  if (!isAsked || (await agrees(plan, terminal))) return true;
  if (plan.declined !== undefined) throw new Refusal(plan.declined);
  return false;
}

/**
 * For work that a member plans again when it starts. The question may stay open for long, so the plan is read again after the answer,
 * and is shown again if it says something new. Returns the confirmed value, or undefined after a dry run.
 */
export async function confirmCurrentPlan<Value>(
  read: () => Promise<Value>,
  planOf: (value: Value) => Plan,
  flags: PlanFlags,
  terminal: Terminal,
): Promise<Value | undefined> {
  let value = await read();
  for (let shown = planOf(value); ; shown = { ...planOf(value), needsAnswer: true }) {
    if (!(await confirmPlan(shown, flags, terminal))) return undefined;
    if (!asks(shown, flags)) return value;
    value = await read();
    const { lines = [], question } = planOf(value);
    if (question === shown.question && unconfirmedLines(lines, shown.lines ?? []).length === 0) return value;
    terminal.talk('The plan has changed since it was shown.');
  }
}

function asks({ needsAnswer }: Plan, { force }: PlanFlags): boolean {
  return needsAnswer !== false && force !== true;
}

/** A JSON document is the only output on stdout, so the lines go to stderr, and only before a question. */
function show({ lines = [], document, action }: Plan, flags: PlanFlags, isAsked: boolean, terminal: Terminal): void {
  if (document === undefined || flags.json !== true) {
    for (const line of lines) terminal.out(oneLine(line));
    if (flags.dryRun === true) endDryRun(terminal, action);
  } else if (flags.dryRun === true) terminal.out(JSON.stringify({ plan: document }));
  else if (isAsked) for (const line of lines) terminal.talk(oneLine(line));
}

async function agrees({ question = 'Apply this plan?', answer, details }: Plan, terminal: Terminal): Promise<boolean> {
  return answer === undefined ? terminal.confirm(question, details) : (await terminal.ask(question)) === answer;
}

/** Says what the command would do, and returns its exit code. A command that never asks calls this itself. */
export function endDryRun(terminal: Terminal, action: string | undefined): number {
  terminal.out(`Dry run: ${action === undefined ? 'nothing was changed' : `would ${oneLine(action)}`}`);
  return 0;
}

export function print(
  { session, flags }: { readonly session: Session; readonly flags: PlanFlags },
  lines: readonly string[],
  document: object,
): void {
  for (const line of flags.json === true ? [JSON.stringify(document)] : lines.map(oneLine)) session.terminal.out(line);
}
