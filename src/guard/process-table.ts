import { closeSync, openSync, readSync, readdirSync, readlinkSync, statSync } from 'node:fs';

export interface ProcessEntry {
  readonly pid: number;
  readonly parentPid: number;
  readonly startTicks: number;
  /** State Z or X: the process has already exited. */
  readonly dead: boolean;
}

/** Shared by all reads. A buffer per /proc file would cost 64 KiB per process, and the guard must stay small. */
const statBytes = Buffer.alloc(1_024);

/** Undefined if the process does not exist. Reads only /proc, so a stalled disk cannot block it. */
export function readProcess(pid: number): ProcessEntry | undefined {
  const stat = readProc(() => readStat(pid));
  if (stat === undefined) return undefined;
  // The name is in parentheses and may contain spaces and parentheses. Field 3 follows the last closing one.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [state = 'X'] = fields;
  return {
    pid,
    parentPid: Number(fields[1]),
    startTicks: Number(fields[19]),
    dead: state === 'Z' || state === 'X',
  };
}

function readStat(pid: number): string {
  const fd = openSync(`/proc/${pid}/stat`, 'r');
  try {
    return statBytes.toString('latin1', 0, readSync(fd, statBytes, 0, statBytes.length, 0));
  } finally {
    closeSync(fd);
  }
}

export function readProcesses(): readonly ProcessEntry[] {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return pids.map((pid) => readProcess(Number(pid))).filter((entry) => entry !== undefined);
}

/** True also for a process whose program cannot be read. */
export function mayBeServer({ pid }: ProcessEntry): boolean {
  const program = readProc(() => readlinkSync(`/proc/${pid}/exe`));
  return program === undefined || /postgres[^/]*$/.test(program);
}

/**
 * Whether this is a PostgreSQL process in that directory, and not, for example, a user's shell. In another mount namespace paths
 * cannot be compared, so the inodes are.
 */
export function isServerIn(entry: ProcessEntry, dir: string): boolean {
  if (!mayBeServer(entry)) return false;
  const mounts = readProc(() => readlinkSync(`/proc/${entry.pid}/ns/mnt`));
  if (mounts !== undefined && mounts !== ownMounts()) return isSameDirectory(`/proc/${entry.pid}/cwd`, dir);
  // Undefined for a zombie, or without permission.
  const workDir = readProc(() => readlinkSync(`/proc/${entry.pid}/cwd`));
  return workDir === dir || workDir === `${dir} (deleted)`;
}

function ownMounts(): string | undefined {
  return readProc(() => readlinkSync('/proc/self/ns/mnt'));
}

function isSameDirectory(path: string, dir: string): boolean {
  const [a, b] = [path, dir].map((name) => readProc(() => statSync(name)));
  return a !== undefined && b !== undefined && a.dev === b.dev && a.ino === b.ino;
}

function readProc<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
