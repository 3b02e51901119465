import { Refusal } from '../../system/refusal.ts';
import type { Terminal } from './terminal.ts';
import { formatProblem } from '../../errors/problem.ts';

/** Limits the load on etcd to ten reads a second. */
const PACE_MIN_MS = 100;

/**
 * Shows the output once (`everyMs` undefined or 0), or repeatedly until stdout is closed. After the first round,
 * errors are displayed instead of thrown, so that a watch survives an outage.
 */
export async function watched(
  everyMs: number | undefined,
  terminal: Terminal,
  show: () => Promise<readonly string[]>,
  clears = true,
): Promise<void> {
  const first = await show();
  if (everyMs === undefined || everyMs === 0) {
    print(first, terminal);
    return;
  }
  terminal.progress(undefined);
  // Fetch before clearing, so that the screen is not blank during a slow read.
  for (let lines = first; !terminal.isOutputClosed; lines = await show().catch(asLine)) {
    if (clears) terminal.clear();
    print(lines, terminal);
    await terminal.sleep(Math.max(everyMs, PACE_MIN_MS));
  }
}

function print(lines: readonly string[], terminal: Terminal): void {
  for (const line of lines) terminal.out(line);
}

function asLine(error: unknown): readonly string[] {
  if (error instanceof Refusal) return [formatProblem(error.problem)];
  throw error;
}
