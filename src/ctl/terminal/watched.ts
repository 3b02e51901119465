import { Refusal } from '../../system/refusal.ts';
import type { Terminal } from './terminal.ts';

/** The store is shared: nobody reads faster than ten times a second. */
const PACE_MIN_MS = 100;

/**
 * Shows something once (`everyMs` undefined or 0), or again and again until nobody reads it any more. Who watches an outage goes
 * on watching: what fails after the first time is shown instead.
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
  // Looked at first, so that the screen is only cleared for something to show.
  for (let lines = first; !terminal.isDeaf; lines = await show().catch(asLine)) {
    if (clears) terminal.clear();
    print(lines, terminal);
    await terminal.sleep(Math.max(everyMs, PACE_MIN_MS));
  }
}

function print(lines: readonly string[], terminal: Terminal): void {
  for (const line of lines) terminal.out(line);
}

function asLine(error: unknown): readonly string[] {
  if (error instanceof Refusal) return [`Error: ${error.message}`];
  throw error;
}
