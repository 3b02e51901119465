// Reads the processor time and the memory of every process on a machine of the installed cluster, by program.
import type { InstalledNode } from '../../lab/installed/node.ts';
import { ticksPerSecond } from './process-cost.ts';

/** By command line, because older releases do not name their processes. */
export const KORNAK_PROGRAMS = {
  agent: /kornak \/etc\/kornak\/kornak\.yml/,
  features: /bundle\/features\.js/,
  router: /kornak router /,
  disk: /disk\/main\.js/,
  gate: /kornak gate /,
  guard: /guard\/main\.js/,
};
const PROGRAMS = {
  ...KORNAK_PROGRAMS,
  HAProxy: /^\S*haproxy /,
  PgBouncer: /^\S*pgbouncer /,
  keepalived: /^\S*keepalived /,
  etcd: /^\S*etcd /,
  PostgreSQL: /^\S*postgres[ :]/,
};
export const PROGRAM_NAMES = [...Object.keys(PROGRAMS), 'other'];

export interface ProcessUsage {
  /** A script or a tool counts for the program that started it. */
  readonly program: string;
  /** Includes the children that have exited. */
  readonly cpuSeconds: number;
  /** Memory that no file backs. Pages that a process shares with its children are divided among them. */
  readonly privateMiB: number;
  readonly filesMiB: number;
}

export interface NodeUsage {
  readonly atMs: number;
  /** The reading's own process ID. The machine gives each new process and thread the next one. */
  readonly pid: number;
  readonly processes: readonly ProcessUsage[];
}

export async function readUsage(node: InstalledNode): Promise<NodeUsage> {
  const atMs = performance.now();
  // A process may end before its files are read, so the exit code is ignored.
  const { stdout, stderr } = await node.try('echo $$; exec head -v -c 4096 /proc/[0-9]*/{stat,cmdline,smaps_rollup}');
  const [ownPid, ...parts] = stdout.split('\n==> /proc/');
  if (parts.length === 0) throw new Error(`cannot read the processes of ${node.name}: ${stderr}`);
  const files = new Map(parts.map((part) => part.split(' <==\n', 2) as [string, string]));
  const statOf = (pid: string): readonly string[] =>
    files
      .get(`${pid}/stat`)
      ?.replace(/^.*\) /, '')
      .split(' ') ?? [];
  const programOf = (pid: string | undefined): string => {
    if (pid === undefined) return 'other';
    const command = files.get(`${pid}/cmdline`)?.replaceAll('\0', ' ') ?? '';
    return Object.entries(PROGRAMS).find(([, pattern]) => pattern.test(command))?.[0] ?? programOf(statOf(pid)[1]);
  };
  const usageOf = (pid: string): ProcessUsage => {
    const memory = files.get(`${pid}/smaps_rollup`) ?? '';
    const mib = (field: string): number => Number(new RegExp(`^${field}: +(\\d+)`, 'm').exec(memory)?.[1] ?? 0) / 1024;
    const ticks = statOf(pid).slice(11, 15);
    return {
      program: programOf(pid),
      cpuSeconds: ticks.reduce((sum, field) => sum + Number(field), 0) / ticksPerSecond,
      privateMiB: mib('Pss_Anon'),
      filesMiB: mib('Rss') - mib('Anonymous'),
    };
  };
  const pids = [...files.keys()].flatMap((path) => /^(\d+)\/stat$/.exec(path)?.[1] ?? []);
  return { atMs, pid: Number(ownPid), processes: pids.filter((pid) => pid !== ownPid).map(usageOf) };
}
