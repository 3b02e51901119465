import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { type Deadline, isOver, pause } from '../../../system/deadline.ts';
import { worksIn } from './find-postmaster.ts';
import { allProcesses, isAlive, isRunning, isSameProcess, type ProcessStat } from '../../../system/process-table.ts';

const POLL_MS = 5;
const REMEMBERED_MAX = 16;

let killed: readonly PostmasterId[] = [];

/** Whether `killServer` has recently ended this postmaster. */
export function wasKilledOnPurpose(postmaster: PostmasterId): boolean {
  return killed.some((each) => isSameProcess(each, postmaster));
}

/**
 * Kills the whole server. The postmaster is suspended first so that it cannot fork; then all processes get SIGKILL,
 * until none works in the data directory. Returns false if some remain at the deadline.
 */
export async function killServer(
  dataDir: string,
  known: PostmasterId | undefined,
  deadline: Deadline,
): Promise<boolean> {
  const postmaster = known ?? rootOf(serverProcesses(dataDir, undefined));
  if (postmaster !== undefined) freeze(postmaster);
  for (;;) {
    const victims = serverProcesses(dataDir, postmaster);
    if (victims.length === 0) return true;
    for (const victim of victims) signal(victim.pid, 'SIGKILL');
    if (isOver(deadline)) return false;
    await pause(POLL_MS, deadline);
  }
}

/** The ancestor of the other processes: a postmaster that the agent has not found yet. */
function rootOf(processes: readonly ProcessStat[]): PostmasterId | undefined {
  const pids = new Set(processes.map(({ pid }) => pid));
  return processes.find(({ parentPid }) => !pids.has(parentPid));
}

/** The running server processes in the directory, with all of their descendants in any directory. */
export function serverProcesses(dataDir: string, postmaster: PostmasterId | undefined): readonly ProcessStat[] {
  const all = allProcesses();
  const chosen = new Set(all.filter(({ pid }) => worksIn(pid, dataDir)).map(({ pid }) => pid));
  if (postmaster !== undefined && isAlive(postmaster)) chosen.add(postmaster.pid);
  for (let before = -1; before !== chosen.size;) {
    before = chosen.size;
    for (const { pid, parentPid } of all) if (chosen.has(parentPid)) chosen.add(pid);
  }
  return all.filter((found) => chosen.has(found.pid) && isRunning(found));
}

/** The pid may be reused between the check and the signal. In that case the other process is resumed at once. */
function freeze(postmaster: PostmasterId): void {
  if (!isAlive(postmaster)) return;
  killed = [...killed, postmaster].slice(-REMEMBERED_MAX);
  signal(postmaster.pid, 'SIGSTOP');
  if (!isAlive(postmaster)) signal(postmaster.pid, 'SIGCONT');
}

/** Returns false if there is no such process. */
export function signal(pid: number, name: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, name);
  } catch {
    return false;
  }
}
