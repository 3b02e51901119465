// Finds the processes that belong to one member. The lab signals only these.
import { isSameProcess, statusField, workingDirectory } from '../../system/process-table.ts';
import {
  argumentsOf,
  liveProcesses,
  type ProcessEntry,
  type ProcessId,
  signalAll,
  waitForExit,
  withDescendants,
} from '../process/processes.ts';

export const SUPERVISE = '--supervise';

export interface MemberProcesses {
  /** Restarts the agent after a crash. */
  readonly supervisor: readonly ProcessId[];
  readonly agent: readonly ProcessId[];
  /** Other programs that the agent runs, such as pg_basebackup. */
  readonly jobs: readonly ProcessId[];
  readonly guard: readonly ProcessId[];
  /** The postmaster comes first. */
  readonly postgres: readonly ProcessId[];
}

const EXIT_WITHIN_MS = 5_000;

/** `launched` is the process that the lab started for this member, if it knows one. */
export function memberProcesses(dataDir: string, configFile: string, launched?: ProcessId): MemberProcesses {
  const all = liveProcesses();
  const args = new Map(all.map(({ pid }) => [pid, argumentsOf(pid)]));
  const runs = ({ pid }: ProcessEntry, program: string, argument: string): boolean =>
    args.get(pid)?.includes(argument) === true && args.get(pid)?.some((each) => each.endsWith(program)) === true;
  const guard = all.filter((entry) => runs(entry, 'guard/main.js', dataDir));
  const postgres = postgresTree(dataDir, all);
  const roots = all.filter((entry) => isSameProcess(entry, launched) || runs(entry, '/bin/kornak', configFile));
  const supervisor = roots.filter((entry) => runs(entry, '/bin/kornak', SUPERVISE));
  const agent = roots.filter((entry) => !supervisor.includes(entry));
  const known = new Set([...roots, ...guard, ...postgres]);
  const jobs = withDescendants(roots, all).filter((entry) => !known.has(entry));
  return { supervisor, agent, jobs, guard, postgres };
}

/** The supervisor comes first, so that it cannot restart what is killed after it. */
export function allOf({ supervisor, agent, jobs, guard, postgres }: MemberProcesses): readonly ProcessId[] {
  return [...supervisor, ...agent, ...jobs, ...guard, ...postgres];
}

/** Ends a member quickly. PostgreSQL gets an immediate shutdown, which unlike SIGKILL removes its shared memory. */
export async function abortProcesses(member: MemberProcesses): Promise<void> {
  signalAll([...member.supervisor, ...member.agent, ...member.jobs, ...member.guard], 'SIGKILL');
  signalAll(member.postgres, 'SIGCONT');
  signalAll(member.postgres, 'SIGQUIT');
  await waitForExit(member.postgres, EXIT_WITHIN_MS);
  signalAll(member.postgres, 'SIGKILL');
  await waitForExit(allOf(member), EXIT_WITHIN_MS);
}

/** Checks the process name too, because a user's shell may also be in the data directory. */
function postgresTree(dataDir: string, all: readonly ProcessEntry[]): readonly ProcessEntry[] {
  const servers = all.filter(({ pid }) => workingDirectory(pid) === dataDir && statusField(pid, 'Name') === 'postgres');
  const pids = new Set(servers.map(({ pid }) => pid));
  const roots = servers.filter(({ parentPid }) => !pids.has(parentPid));
  return withDescendants(roots, all);
}
