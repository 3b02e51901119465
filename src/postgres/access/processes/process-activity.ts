// Signs of work in /proc, for processes that answer no queries.
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import {
  childrenOf,
  cpuTicks,
  isAlive,
  openFiles,
  ownBytesTransferred,
  readProcess,
  title,
} from '../../../system/process-table.ts';

export interface Usage {
  readonly ticks: number;
  readonly bytes: number;
}

export interface ProcessSample extends Usage {
  readonly pid: number;
  readonly role: 'program' | 'startup' | 'server';
  readonly waitsForDisk: boolean;
  /** The WAL segment that it is replaying. */
  readonly segment?: string | undefined;
}

/** Samples a job's programs with their descendants, and the processes that recover or stop a server. */
export function sampleProcesses(
  programs: readonly PostmasterId[],
  postmaster: PostmasterId | undefined,
): readonly ProcessSample[] {
  const running = programs.filter(isAlive).flatMap(withDescendants);
  return [...running.map(({ pid }) => sample(pid, 'program')), ...(postmaster ? sampleServer(postmaster) : [])];
}

export function withDescendants(parent: PostmasterId): readonly PostmasterId[] {
  return [parent, ...childrenOf(parent, () => true).flatMap(withDescendants)];
}

/** Until it has started these children, the postmaster itself works: it searches every database for temporary files. */
function sampleServer(postmaster: PostmasterId): readonly ProcessSample[] {
  const children = childrenOf(postmaster, (text) => /: (startup|checkpointer)( |$)/.test(text));
  if (children.length === 0) return [sample(postmaster.pid, 'server')];
  return children.map(({ pid }) => sample(pid, /: startup( |$)/.test(title(pid)) ? 'startup' : 'server'));
}

function sample(pid: number, role: ProcessSample['role']): ProcessSample {
  return {
    pid,
    role,
    ticks: cpuTicks(pid) ?? 0,
    bytes: ownBytesTransferred(pid) ?? 0,
    waitsForDisk: readProcess(pid)?.state === 'D',
    segment: replayedSegment(pid),
  };
}

/** A server in single-user mode has no title. It also opens segments to sync them, but then no relation is open. */
function replayedSegment(pid: number): string | undefined {
  const text = title(pid);
  if (!text.includes(' --single ')) return /recovering ([0-9A-F]{24})/.exec(text)?.[1];
  const files = openFiles(pid);
  if (!files.some((path) => /\/\d+\/\d+(\.\d+)?$/.test(path))) return undefined;
  return files.find((path) => /\/[0-9A-F]{24}$/.test(path))?.slice(-24);
}
