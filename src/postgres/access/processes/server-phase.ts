/** The zero-based line of postmaster.pid that holds the postmaster's status. It is never translated. */
const STATUS_LINE = 7;

/** Whether the running postmaster does not accept connections yet. That includes one that has not written a status. */
export function isStarting(pidFile: string | undefined): boolean {
  const status = pidFile?.split('\n')[STATUS_LINE]?.trim() ?? '';
  return status === '' || status === 'starting' || status === 'standby';
}

/** Whether this postmaster has been asked to shut down, in any mode. A file that an earlier one left does not count. */
export function isShuttingDown(pidFile: string | undefined, pid: number): boolean {
  const lines = pidFile?.split('\n') ?? [];
  return lines[0] === String(pid) && lines[STATUS_LINE]?.trim() === 'stopping';
}

/** Whether the postmaster accepts connections, as a primary or as a standby. */
export function isReady(pidFile: string | undefined): boolean {
  return pidFile?.split('\n')[STATUS_LINE]?.trim() === 'ready';
}
