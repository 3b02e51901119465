// Finds the member's programs that still run from a binary that an update has replaced.
import { readFile, readlink, realpath, stat } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import { livePostmaster, pidFrom } from '../../../postgres/access/processes/find-postmaster.ts';
import { isDefined } from '../../../system/is-defined.ts';
import { readProcess, title } from '../../../system/process-table.ts';
import { readIfPresent } from '../../../system/write-file.ts';

const SERVICES = ['etcd', 'haproxy', 'pgbouncer'] as const;

export const OUTDATED_PROGRAM = z.object({ program: z.enum(['postgres', 'agent', ...SERVICES]), path: z.string() });
export type OutdatedProgram = Shape<typeof OUTDATED_PROGRAM>;

const DELETED = ' (deleted)';
const TICK_MS = 10;
/** The kernel reports its boot time in whole seconds, and the clock may have been adjusted. */
const CLOCK_MARGIN_MS = 5_000;

/** etcd and the proxies are known only if they run in the units that `kornakctl setup` installs. */
export async function outdatedPrograms(
  dataDir: string,
  slice = '/sys/fs/cgroup/system.slice',
): Promise<readonly OutdatedProgram[]> {
  const pidFile = await readIfPresent(join(dataDir, 'postmaster.pid'));
  const postmaster = pidFile === undefined ? undefined : livePostmaster(pidFrom(pidFile), await realpath(dataDir));
  const found = await Promise.all([
    outdated('postgres', postmaster?.pid),
    // The feature host is a child of the agent.
    outdated('agent', process.ppid),
    ...SERVICES.map(async (name) => outdated(name, await newestIn(join(slice, `kornak-${name}.service`)))),
  ]);
  return found.filter(isDefined);
}

/** After a reload, HAProxy's old workers stay until their clients have left. */
async function newestIn(controlGroup: string): Promise<number | undefined> {
  const pids = (await readIfPresent(join(controlGroup, 'cgroup.procs')))?.match(/\d+/g) ?? [];
  const processes = pids.map((pid) => readProcess(Number(pid))).filter(isDefined);
  return processes.toSorted((a, b) => b.startTicks - a.startTicks)[0]?.pid;
}

async function outdated(
  program: OutdatedProgram['program'],
  pid: number | undefined,
): Promise<OutdatedProgram | undefined> {
  if (pid === undefined) return undefined;
  const path = await readlink(`/proc/${pid}/exe`).then(
    (link) => (link.endsWith(DELETED) ? link.slice(0, -DELETED.length) : undefined),
    () => binaryNewerThan(pid),
  );
  return path === undefined ? undefined : { program, path };
}

/** The kernel hides the binary of another user's process. Its command line and its start time are public. */
export async function binaryNewerThan(pid: number, marginMs = CLOCK_MARGIN_MS): Promise<string | undefined> {
  const [path = ''] = title(pid).split(' ');
  const running = readProcess(pid);
  if (running === undefined || !isAbsolute(path)) return undefined;
  const bootMs = 1000 * Number(/^btime (\d+)$/m.exec(await readFile('/proc/stat', 'utf8'))?.[1]);
  // A package gives its files the modification time of the build.
  const { birthtimeMs } = await stat(path);
  return birthtimeMs > bootMs + running.startTicks * TICK_MS + marginMs ? path : undefined;
}
