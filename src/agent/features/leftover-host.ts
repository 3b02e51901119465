// A feature host exits when its agent does, unless it is hung. The next agent finds it through this record.
import { writeFile } from 'node:fs/promises';
import { recordFromJson } from '../../core/layout/fields.ts';
import type { Clock } from '../../ports/clock.ts';
import { deadlineIn, poll } from '../../system/deadline.ts';
import { isAlive, readProcess, title } from '../../system/process-table.ts';
import { readIfPresent, removeFile } from '../../system/write-file.ts';
import { killGroup } from './host-process.ts';

/** Longer than the host takes to stop its features. */
const EXIT_MS = 4_000;
const POLL_MS = 20;

function recordPath(stateDir: string): string {
  return `${stateDir}/feature-host.json`;
}

export async function recordHost(stateDir: string, pid: number | undefined): Promise<void> {
  const found = pid === undefined ? undefined : readProcess(pid);
  if (found === undefined) return;
  await removeFile(recordPath(stateDir));
  await writeFile(recordPath(stateDir), JSON.stringify({ version: 1, pid, start_ticks: found.startTicks }), {
    flag: 'wx',
    mode: 0o600,
  });
}

/** Waits for the recorded host to exit, and kills it if it does not. */
export async function endLeftoverHost(stateDir: string, clock: Clock): Promise<void> {
  const { pid, start_ticks: startTicks } = recordFromJson((await readIfPresent(recordPath(stateDir))) ?? '') ?? {};
  if (typeof pid !== 'number' || typeof startTicks !== 'number') return;
  // The title rules out another process that has the same pid and start time after a reboot.
  const isRunning = (): boolean => isAlive({ pid, startTicks }) && title(pid).endsWith(stateDir);
  const hasExited = await poll(() => (isRunning() ? undefined : true), POLL_MS, deadlineIn(clock, EXIT_MS));
  if (hasExited === undefined) killGroup(pid);
}
