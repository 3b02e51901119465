/** What /proc tells about processes. Reading it never blocks, so it is read at once. */
import { closeSync, openSync, readdirSync, readlinkSync, readSync } from 'node:fs';
import type { PostmasterId } from '../core/model/local-postgres.ts';

export interface ProcessStat extends PostmasterId {
  readonly parentPid: number;
  /** One letter; Z: dead, though nobody has taken note of it yet. */
  readonly state: string;
}

const CHUNK = Buffer.alloc(16_384);
const KTHREADD = 2;

/** Undefined: there is no such process. */
export function readProcess(pid: number): ProcessStat | undefined {
  const text = readProc(`${pid}/stat`, 'at once');
  return text === undefined ? undefined : processStatFromText(text);
}

/** Reads a line of /proc/PID/stat. The name in parentheses may hold anything, parentheses too. */
export function processStatFromText(text: string): ProcessStat | undefined {
  const nameEnd = text.lastIndexOf(')');
  const pid = Number.parseInt(text, 10);
  const [state, parentPid, ...rest] = text.slice(nameEnd + 2).split(' ', 20);
  const startTicks = Number(rest[17]);
  if (nameEnd < 0 || state === undefined || !Number.isInteger(pid) || !Number.isFinite(startTicks)) return undefined;
  return { pid, startTicks, state, parentPid: Number(parentPid) };
}

/** Without the kernel's own threads, which are most of the table on a machine with many processors. */
export function allProcesses(): readonly ProcessStat[] {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  const ofKernel = new Set(kernelThreads());
  return pids
    .filter((name) => !ofKernel.has(name))
    .map((name) => readProcess(Number(name)))
    .filter((found) => found !== undefined);
}

/** In a container that number is an ordinary process's. */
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

/** Those that live, and whose title fits. */
export function childrenOf(parent: PostmasterId, fits: (title: string) => boolean): readonly ProcessStat[] {
  const isChild = (found: ProcessStat): boolean => found.parentPid === parent.pid && isRunning(found);
  const among =
    listedChildren(parent) ??
    allProcesses()
      .filter(isChild)
      .map(({ pid }) => pid);
  return among
    .filter((pid) => fits(title(pid)))
    .map((pid) => readProcess(pid))
    .filter((found) => found !== undefined)
    .filter(isChild);
}

/**
 * Of a process with one thread, without reading the whole table. The kernel may skip a child when one that it has just listed ends,
 * so only a list that reads the same twice counts. Undefined: it does not, or this kernel keeps none.
 */
function listedChildren({ pid }: PostmasterId): readonly number[] | undefined {
  const path = childrenPath(pid);
  const listed = readProc(path);
  if (listed === undefined || listed !== readProc(path)) return undefined;
  return (listed.match(/\d+/g) ?? []).map(Number);
}

/** Time that it has had a processor for, in ticks of some 10 ms. */
export function cpuTicks(pid: number): number | undefined {
  const text = readProc(`${pid}/stat`, 'at once');
  const fields = text?.slice(text.lastIndexOf(')') + 2).split(' ');
  return fields === undefined ? undefined : Number(fields[11]) + Number(fields[12]);
}

/** To files and pipes; undefined where the kernel does not tell. */
export function bytesWritten(pid: number): number | undefined {
  const told = /^wchar: (\d+)$/m.exec(readProc(`${pid}/io`) ?? '');
  return told === null ? undefined : Number(told[1]);
}

/** The very same process, not another that got its number; a zombie is dead. */
export function isAlive(id: PostmasterId): boolean {
  const found = readProcess(id.pid);
  return found !== undefined && isSameProcess(found, id) && isRunning(found);
}

export function isRunning(found: ProcessStat): boolean {
  return found.state !== 'Z' && found.state !== 'X';
}

export function workingDirectory(pid: number): string | undefined {
  return readLink(`/proc/${pid}/cwd`);
}

/** Also of a program that an upgrade has replaced meanwhile. */
export function executable(pid: number): string | undefined {
  return readLink(`/proc/${pid}/exe`)?.replace(/ \(deleted\)$/, '');
}

/** Sees the file system as we do: elsewhere an equal path may be another directory. */
export function sharesMounts(pid: number): boolean {
  const theirs = readLink(`/proc/${pid}/ns/mnt`);
  return theirs === undefined || theirs === readLink('/proc/self/ns/mnt');
}

/** What ps shows: PostgreSQL writes there what each process is. */
export function title(pid: number): string {
  return readProc(`${pid}/cmdline`)?.replaceAll('\0', ' ').trim() ?? '';
}

/** Whether it was started with that in its environment, for all that can be read. */
export function hasVariable(pid: number, name: string, value: string): boolean {
  const wanted = Buffer.from(`${name}=${value}`).toString('latin1');
  return readProc(`${pid}/environ`)?.split('\0').includes(wanted) === true;
}

/** The first word of a line of /proc/PID/status. */
export function statusField(pid: number, field: string): string | undefined {
  return new RegExp(`^${field}:\\s*(\\S+)`, 'm').exec(readProc(`${pid}/status`) ?? '')?.[1];
}

/** Whether a signal was sent that the process has not taken yet, for all that can be read. */
export function hasPendingSignal(pid: number, signalNumber: number): boolean {
  const masks = [...(readProc(`${pid}/status`)?.matchAll(/^(?:SigPnd|ShdPnd):\s*([0-9a-f]+)$/gm) ?? [])];
  return (
    masks.length === 0 || masks.some(([, mask]) => (BigInt(`0x${mask}`) & (1n << BigInt(signalNumber - 1))) !== 0n)
  );
}

/**
 * With few calls and no buffer of its own: a failover waits for hundreds of these. `at once`: a short file that the kernel makes
 * in one piece, so that its end need not be asked for.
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
    return undefined; // It ended meanwhile.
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
