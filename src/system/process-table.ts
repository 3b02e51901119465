/** A process as /proc describes it. Reading /proc does not block, so it is read synchronously. */
import { closeSync, existsSync, openSync, readdirSync, readlinkSync, readSync } from 'node:fs';
import type { PostmasterId } from '../core/model/local-postgres.ts';

export interface ProcessStat extends PostmasterId {
  readonly parentPid: number;
  /** One letter. Z is a zombie: dead, but not yet reaped. */
  readonly state: string;
}

const CHUNK = Buffer.alloc(16_384);
const KTHREADD = 2;
/** The kernel's PF_EXITING and PF_SIGNALED. */
const DYING_FLAGS = 0x4 | 0x400;
const SIGKILL_BIT = 1 << 8;

/** Returns undefined if there is no such process. */
export function readProcess(pid: number): ProcessStat | undefined {
  const text = readProc(`${pid}/stat`, 'at once');
  return text === undefined ? undefined : processStatFromText(text);
}

/** Parses /proc/PID/stat. The name in parentheses may contain any character, including parentheses. */
export function processStatFromText(text: string): ProcessStat | undefined {
  const nameEnd = text.lastIndexOf(')');
  const pid = Number.parseInt(text, 10);
  const [state, parentPid, ...rest] = text.slice(nameEnd + 2).split(' ', 20);
  const startTicks = Number(rest[17]);
  if (nameEnd < 0 || state === undefined || !Number.isInteger(pid) || !Number.isFinite(startTicks)) return undefined;
  return { pid, startTicks, state, parentPid: Number(parentPid) };
}

/** Omits kernel threads, which are most of the table on a machine with many processors. */
export function allProcesses(): readonly ProcessStat[] {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  const ofKernel = new Set(kernelThreads());
  return pids
    .filter((name) => !ofKernel.has(name))
    .map((name) => readProcess(Number(name)))
    .filter((found) => found !== undefined);
}

/** In a container, pid 2 is an ordinary process. */
function kernelThreads(): readonly string[] {
  if (!/^2 \(kthreadd\) \S 0 /.test(readProc(`${KTHREADD}/stat`, 'at once') ?? '')) return [];
  return readProc(childrenPath(KTHREADD))?.match(/\d+/g) ?? [];
}

function childrenPath(pid: number): string {
  return `${pid}/task/${pid}/children`;
}

export function isSameProcess(one: PostmasterId | undefined, other: PostmasterId | undefined): boolean {
  return one?.pid === other?.pid && one?.startTicks === other?.startTicks;
}

/** The running children whose title matches. */
export function childrenOf(parent: PostmasterId, fits: (title: string) => boolean): readonly ProcessStat[] {
  const isChild = (found: ProcessStat): boolean => found.parentPid === parent.pid && isRunning(found);
  return childPids(parent)
    .filter((pid) => fits(title(pid)))
    .map((pid) => readProcess(pid))
    .filter((found) => found !== undefined)
    .filter(isChild);
}

/** It may include children that have just exited. */
export function childPids(parent: PostmasterId): readonly number[] {
  return (
    listedChildren(parent) ?? allProcesses().flatMap(({ pid, parentPid }) => (parentPid === parent.pid ? [pid] : []))
  );
}

/**
 * Lists the children of a single-threaded process without reading the whole table. The kernel may skip a child when
 * another exits, so the list counts only if two reads agree. Returns undefined if they differ or the kernel lacks the
 * file.
 */
function listedChildren({ pid }: PostmasterId): readonly number[] | undefined {
  const path = childrenPath(pid);
  const listed = readProc(path);
  if (listed === undefined || listed !== readProc(path)) return undefined;
  return (listed.match(/\d+/g) ?? []).map(Number);
}

/** The CPU time used, in ticks of about 10 ms. */
export function cpuTicks(pid: number): number | undefined {
  const text = readProc(`${pid}/stat`, 'at once');
  const fields = text?.slice(text.lastIndexOf(')') + 2).split(' ');
  return fields === undefined ? undefined : Number(fields[11]) + Number(fields[12]);
}

/** Bytes read and written, or undefined if the kernel does not report them. */
export function bytesTransferred(pid: number): number | undefined {
  return transferredIn(`${pid}/io`);
}

/** The same for the main thread alone, without the children that have exited. */
export function ownBytesTransferred(pid: number): number | undefined {
  return transferredIn(`${pid}/task/${pid}/io`);
}

function transferredIn(path: string): number | undefined {
  const match = /^rchar: (\d+)\nwchar: (\d+)$/m.exec(readProc(path) ?? '');
  return match === null ? undefined : Number(match[1]) + Number(match[2]);
}

/** Bytes written to files and pipes, or undefined if the kernel does not report them. */
export function bytesWritten(pid: number): number | undefined {
  const match = /^wchar: (\d+)$/m.exec(readProc(`${pid}/io`) ?? '');
  return match === null ? undefined : Number(match[1]);
}

/** The stat files of the last processes that were asked about, by pid. The agent checks the same two several times a second. */
const watched = new Map<number, number>();
const WATCHED_MAX = 2;

/** An open file belongs to one process, and cannot be read once that has been reaped. */
function readWatched(pid: number): string | undefined {
  try {
    const fd = watched.get(pid) ?? openSync(`/proc/${pid}/stat`, 'r');
    watched.delete(pid);
    watched.set(pid, fd);
    for (const oldest of watched.keys()) if (watched.size > WATCHED_MAX) stopWatching(oldest);
    return CHUNK.toString('latin1', 0, readSync(fd, CHUNK, 0, CHUNK.length, 0));
  } catch {
    // Another process may have the pid by now.
    return stopWatching(pid) ? readProc(`${pid}/stat`, 'at once') : undefined;
  }
}

function stopWatching(pid: number): boolean {
  const fd = watched.get(pid);
  if (fd !== undefined) closeSync(fd);
  return watched.delete(pid);
}

/** Whether this process is running. A reused pid or a zombie does not count. */
export function isAlive(id: PostmasterId): boolean {
  const found = processStatFromText(readWatched(id.pid) ?? '');
  return found !== undefined && isSameProcess(found, id) && isRunning(found);
}

/**
 * Whether the process is dead or can no longer avoid it. A killed process looks alive until it gets a processor and has
 * released its memory.
 */
export function isDeadOrDying(id: PostmasterId): boolean {
  const text = readWatched(id.pid);
  // The read also fails if the agent has no file descriptor left.
  if (text === undefined) return !existsSync(`/proc/${id.pid}`);
  const found = processStatFromText(text);
  if (found === undefined || !isSameProcess(found, id) || !isRunning(found)) return true;
  const { 6: flags, 28: pendingSignals } = text.slice(text.lastIndexOf(')') + 2).split(' ', 29);
  return (Number(flags) & DYING_FLAGS) !== 0 || (Number(pendingSignals) & SIGKILL_BIT) !== 0;
}

export function isRunning(found: ProcessStat): boolean {
  return found.state !== 'Z' && found.state !== 'X';
}

export function workingDirectory(pid: number): string | undefined {
  return readLink(`/proc/${pid}/cwd`);
}

export function openFiles(pid: number): readonly string[] {
  try {
    return readdirSync(`/proc/${pid}/fd`).flatMap((fd) => readLink(`/proc/${pid}/fd/${fd}`) ?? []);
  } catch {
    return []; // The process has exited.
  }
}

/** Also works for a program that an upgrade has replaced. */
export function executable(pid: number): string | undefined {
  return readLink(`/proc/${pid}/exe`)?.replace(/ \(deleted\)$/, '');
}

/** Whether the process is in the agent's mount namespace. In another, the same path may be a different directory. */
export function sharesMounts(pid: number): boolean {
  const theirs = readLink(`/proc/${pid}/ns/mnt`);
  return theirs === undefined || theirs === readLink('/proc/self/ns/mnt');
}

/** The command line that ps shows. PostgreSQL writes each process's role there. */
export function title(pid: number): string {
  return readProc(`${pid}/cmdline`)?.replaceAll('\0', ' ').trim() ?? '';
}

/** Whether the process was started with this variable. False if its environment cannot be read. */
export function hasVariable(pid: number, name: string, value: string): boolean {
  const wanted = Buffer.from(`${name}=${value}`).toString('latin1');
  return readProc(`${pid}/environ`)?.split('\0').includes(wanted) === true;
}

/** Whether the process has an open pidfd that refers to `targetPid`. */
export function hasPidfdFor(pid: number, targetPid: number): boolean {
  try {
    const descriptors = readdirSync(`/proc/${pid}/fdinfo`);
    return descriptors.some((fd) => readProc(`${pid}/fdinfo/${fd}`)?.includes(`\nPid:\t${targetPid}\n`) === true);
  } catch {
    return false; // The process has exited.
  }
}

/** The first word of a line of /proc/PID/status. */
export function statusField(pid: number, field: string): string | undefined {
  return new RegExp(`^${field}:\\s*(\\S+)`, 'm').exec(readProc(`${pid}/status`) ?? '')?.[1];
}

/** The soft limit on the process's private memory, in bytes. Undefined if it has exited. */
export function dataLimit(pid: number): number | undefined {
  const text = /^Max data size +(\w+)/m.exec(readProc(`${pid}/limits`, 'at once') ?? '')?.[1];
  if (text === undefined) return undefined;
  return text === 'unlimited' ? Infinity : Number(text);
}

/** Whether the process has not yet taken the signal. True if its status cannot be read. */
export function hasPendingSignal(pid: number, signalNumber: number): boolean {
  const masks = [...(readProc(`${pid}/status`)?.matchAll(/^(?:SigPnd|ShdPnd):\s*([0-9a-f]+)$/gm) ?? [])];
  return (
    masks.length === 0 || masks.some(([, mask]) => (BigInt(`0x${mask}`) & (1n << BigInt(signalNumber - 1))) !== 0n)
  );
}

/**
 * Uses few system calls and a shared buffer, because a failover waits for hundreds of these reads. `at once` is for
 * short files that the kernel returns in one read, and skips the read that finds the end.
 */
function readProc(path: string, how: 'at once' | 'to its end' = 'to its end'): string | undefined {
  let file: number | undefined;
  try {
    file = openSync(`/proc/${path}`, 'r');
    let text = '';
    for (;;) {
      const bytes = readSync(file, CHUNK, 0, CHUNK.length, null);
      text += CHUNK.toString('latin1', 0, bytes);
      if (bytes === 0 || how === 'at once') return text;
    }
  } catch {
    return undefined; // The process has exited.
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

function readLink(path: string): string | undefined {
  try {
    return readlinkSync(path);
  } catch {
    return undefined;
  }
}
