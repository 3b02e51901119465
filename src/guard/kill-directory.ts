import { isServerIn, mayBeServer, readProcess, readProcesses } from './process-table.ts';
import type { ProcessEntry } from './process-table.ts';
import type { WatchedPostmaster } from './protocol.ts';

export interface KillTarget {
  readonly dataDir: string;
  /** If undefined, every PostgreSQL process in the data directory is the target. */
  readonly postmaster: WatchedPostmaster | undefined;
}

/**
 * Stops the postmaster so that it cannot fork, then sends SIGKILL to its descendants and to all PostgreSQL processes in the data
 * directory. Returns how many were alive; the caller repeats until that is 0.
 */
export function killRound(target: KillTarget): number {
  const { postmaster } = target;
  if (postmaster !== undefined) stopIfRight(postmaster);
  const found = findKillTarget(target);
  for (const entry of found) signal(entry.pid, 'SIGKILL');
  return found.length;
}

/**
 * The processes to kill. Backends have their own process groups, so only the working directory identifies them all. A known
 * postmaster counts wherever it works, because its directory may have been moved.
 */
export function findKillTarget({ dataDir, postmaster }: KillTarget): readonly ProcessEntry[] {
  const living = readProcesses().filter((entry) => !entry.dead && entry.pid !== process.pid);
  const working = living.filter((entry) => isServerIn(entry, dataDir));
  const roots = postmaster === undefined ? working : living.filter((entry) => isSame(entry, postmaster));
  return [...new Set([...working, ...withDescendants(roots, living)])];
}

function withDescendants(roots: readonly ProcessEntry[], living: readonly ProcessEntry[]): readonly ProcessEntry[] {
  const family = new Set(roots);
  // Iterating over a Set also visits the entries that are added during the loop.
  for (const parent of family) {
    for (const entry of living) if (entry.parentPid === parent.pid) family.add(entry);
  }
  return [...family];
}

/** Never stops a process that has reused the pid. If the pid was reused between the check and the signal, resumes it. */
function stopIfRight(postmaster: WatchedPostmaster): void {
  const isRight = (): boolean => {
    const entry = readProcess(postmaster.pid);
    return entry !== undefined && !entry.dead && isSame(entry, postmaster);
  };
  if (!isRight()) return;
  signal(postmaster.pid, 'SIGSTOP');
  if (!isRight()) signal(postmaster.pid, 'SIGCONT');
}

function isSame(entry: ProcessEntry, postmaster: WatchedPostmaster): boolean {
  return entry.pid === postmaster.pid && entry.startTicks === postmaster.startTicks && mayBeServer(entry);
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // The process has exited or belongs to another user. The next scan shows which.
  }
}
