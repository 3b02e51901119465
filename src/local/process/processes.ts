// Finds and signals processes. A process is identified by its pid and its start time, because pids are reused.
import { readFileSync } from 'node:fs';
import { allProcesses, isAlive, isRunning, readProcess, workingDirectory } from '../../system/process-table.ts';
import { holdsWithin } from '../wait.ts';

export interface ProcessId {
  readonly pid: number;
  readonly startTicks: number;
}

export interface ProcessEntry extends ProcessId {
  readonly parentPid: number;
}

/** For a process that no longer exists, the result matches no process. */
export function identify(pid: number): ProcessId {
  return { pid, startTicks: readProcess(pid)?.startTicks ?? -1 };
}

export function liveProcesses(): readonly ProcessEntry[] {
  return allProcesses().filter(isRunning);
}

export function argumentsOf(pid: number): readonly string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
  } catch {
    return [];
  }
}

/** The pids of the processes whose working directory is `dir`. */
export function processesIn(dir: string): readonly number[] {
  return liveProcesses().flatMap(({ pid }) => (workingDirectory(pid) === dir ? [pid] : []));
}

export function withDescendants(roots: readonly ProcessEntry[], all: readonly ProcessEntry[]): readonly ProcessEntry[] {
  const family = new Map(roots.map((entry) => [entry.pid, entry]));
  // A Map iterator also visits the entries that are added during the loop.
  for (const parent of family.values()) {
    for (const entry of all) if (entry.parentPid === parent.pid) family.set(entry.pid, entry);
  }
  return [...family.values()];
}

export function signalPid(pid: number, signal: NodeJS.Signals): void {
  // kill(2) treats 0 and negative numbers as process groups.
  if (!(pid > 0)) return;
  try {
    process.kill(pid, signal);
  } catch {
    // It has already exited.
  }
}

export function signalAll(ids: readonly ProcessId[], signal: NodeJS.Signals): void {
  for (const id of ids) if (isAlive(id)) signalPid(id.pid, signal);
}

/** Returns whether all of them exited in time. */
export function waitForExit(ids: readonly ProcessId[], withinMs: number): Promise<boolean> {
  return holdsWithin(() => !ids.some(isAlive), withinMs);
}

/** Kills what `find` returns until nothing is left, since a process may fork between the lookup and the signal. */
export async function killAll(what: string, find: () => readonly ProcessId[]): Promise<void> {
  const withinMs = 30_000;
  const isEmpty = (): boolean => {
    const left = find();
    signalAll(left, 'SIGKILL');
    return left.length === 0;
  };
  if (!(await holdsWithin(isEmpty, withinMs))) throw new Error(`${what} did not exit within ${withinMs} ms of SIGKILL`);
}
