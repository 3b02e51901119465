import { spawnSync } from 'node:child_process';
import { closeSync, constants, ftruncateSync, openSync, readFileSync, writeSync } from 'node:fs';

export type LockOutcome =
  | { readonly kind: 'taken'; readonly release: () => void }
  | { readonly kind: 'held'; readonly byPid: string }
  | { readonly kind: 'failed'; readonly why: string };

const lockWaitMs = 5_000;
/** Symbolic links are not followed, so the owner of the directory cannot redirect root to another file. */
const ownFile = constants.O_RDWR | constants.O_CREAT | constants.O_APPEND | constants.O_NOFOLLOW;

/**
 * Takes a kernel lock that lasts until this process exits, so it can never be stale. Node.js cannot call flock(2), so flock(1)
 * locks the inherited descriptor, and the lock stays with our copy of it.
 */
export function takeLock(path: string): LockOutcome {
  let fd: number;
  try {
    fd = openSync(path, ownFile, 0o600);
  } catch (error) {
    return { kind: 'failed', why: String(error) };
  }
  const flock = spawnSync('flock', ['-n', '-E', '75', '3'], {
    stdio: ['ignore', 'ignore', 'pipe', fd],
    timeout: lockWaitMs,
  });
  if (flock.status === 0) {
    reportPid(fd);
    return { kind: 'taken', release: () => closeSync(fd) };
  }
  closeSync(fd);
  if (flock.status === 75) return { kind: 'held', byPid: readFileSync(path, 'latin1').trim() };
  return {
    kind: 'failed',
    why: flock.error === undefined ? flock.stderr.toString().trim() : `flock: ${flock.error.message}`,
  };
}

/** The pid is only informational, so a full disk must not prevent locking. */
function reportPid(fd: number): void {
  try {
    ftruncateSync(fd);
    writeSync(fd, `${process.pid}\n`);
  } catch {
    // The lock is still held.
  }
}
