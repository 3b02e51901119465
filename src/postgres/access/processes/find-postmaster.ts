import { realpathSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isServerProgram } from '../../../core/model/server-program.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import {
  allProcesses,
  executable,
  isRunning,
  readProcess,
  sharesMounts,
  title,
  workingDirectory,
} from '../../../system/process-table.ts';
import { readIfPresent } from '../../../system/write-file.ts';

/**
 * The running postmaster that a pid file names, if any. The file may be stale and its pid reused, so the process must
 * be a PostgreSQL process that works in this directory.
 */
export function livePostmaster(pid: number | undefined, dataDir: string): PostmasterId | undefined {
  const found = pid === undefined ? undefined : readProcess(pid);
  if (found === undefined || !isRunning(found) || !worksIn(found.pid, dataDir)) return undefined;
  return { pid: found.pid, startTicks: found.startTicks };
}

/** Matches the titles of child processes, and of servers in single-user, bootstrap or check mode. */
const NO_POSTMASTER = /^postgres: | --(single|boot|check)\b/;

/** Finds the postmaster in the process table, for use until the pid file has been read. */
export function postmasterAtWork(dataDir: string): PostmasterId | undefined {
  const servers = allProcesses().filter((found) => isRunning(found) && worksIn(found.pid, dataDir));
  const pids = new Set(servers.map(({ pid }) => pid));
  const found = servers.find(({ pid, parentPid }) => !pids.has(parentPid) && !NO_POSTMASTER.test(title(pid)));
  return found === undefined ? undefined : { pid: found.pid, startTicks: found.startTicks };
}

/**
 * The pid in postmaster.pid, which may have been reused. A single-user server writes a negative pid, which is ignored.
 */
export function pidFrom(pidFile: string | undefined): number | undefined {
  const pid = Number.parseInt(pidFile ?? '', 10);
  return pid > 0 ? pid : undefined;
}

/**
 * The variables for starting a server when none is running. PostgreSQL refuses to start while the pid in a stale
 * postmaster.pid exists, even as a zombie or as another program, unless PG_GRANDPARENT_PID names it.
 */
export async function stalePidVariables(dataDir: string): Promise<Readonly<Record<string, string>>> {
  const pid = pidFrom(await readIfPresent(join(dataDir, 'postmaster.pid')));
  return pid === undefined ? {} : { PG_GRANDPARENT_PID: String(pid) };
}

/**
 * Whether this is a PostgreSQL process that works in `dataDir`, rather than an operator's shell or a container's server
 * with the same path. `dataDir` must contain no links: it is compared with the path that the kernel reports, because a
 * stat of the directory would block on a hung disk.
 */
export function worksIn(pid: number, dataDir: string): boolean {
  if (!isServerProgram(basename(executable(pid) ?? ''))) return false;
  if (!sharesMounts(pid)) return isSameFile(`/proc/${pid}/cwd`, dataDir);
  const found = workingDirectory(pid);
  return found === dataDir || found === `${dataDir} (deleted)`;
}

function isSameFile(one: string, other: string): boolean {
  try {
    const a = statSync(one);
    const b = statSync(other);
    return a.dev === b.dev && a.ino === b.ino;
  } catch {
    return false;
  }
}

export function realPath(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return path;
  }
}
