// The temporary directory of one cluster. Everything that the cluster creates can be found, and removed, from its path.
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statfsSync } from 'node:fs';
import { chmod, mkdtemp, realpath, rm } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { workingDirectory } from '../../src/system/process-table.ts';
import { removeNetwork } from '../network/namespaces.ts';
import { labProgram } from '../program.ts';
import { argumentsOf, killAll, liveProcesses, type ProcessId } from '../../src/local/process/processes.ts';
import { run } from '../../src/local/process/run.ts';

const PREFIX = 'kornak-lab-';
const SHARED_MEMORY = '/dev/shm';
const MEMORY_NEEDED_BYTES = 4 * 2 ** 30;

export class Workspace {
  readonly dir: string;
  /** Also the name of the cluster's network, if it has one. */
  readonly name: string;
  readonly #janitor: ChildProcess;

  /** With `inMemory`, uses tmpfs if it has room. That makes fsync and the final removal almost free. */
  static async create(inMemory: boolean): Promise<Workspace> {
    const dir = await realpath(await mkdtemp(join(inMemory ? fastTemporaryDirectory() : tmpdir(), PREFIX)));
    await chmod(dir, 0o755);
    return new Workspace(dir);
  }

  private constructor(dir: string) {
    this.dir = dir;
    this.name = basename(dir);
    // The pipe closes however this process ends, even by SIGKILL. The waiting shell then runs the cleanup.
    const args = ['-c', 'read _; exec "$@"', 'sh', ...labProgram('cluster/janitor.js'), dir];
    this.#janitor = spawn('sh', args, { stdio: ['pipe', 'ignore', 'ignore'], detached: true, cwd: '/' });
    this.#janitor.unref();
    (this.#janitor.stdin as Socket | null)?.unref();
  }

  async remove(): Promise<void> {
    await removeWorkspace(this.dir);
    this.#janitor.kill('SIGKILL');
  }
}

/** Removes a workspace with its processes, network namespaces, shared memory and mounts. */
export async function removeWorkspace(dir: string): Promise<void> {
  const name = basename(dir);
  if (!name.startsWith(PREFIX)) throw new Error(`${dir} is not a lab workspace`);
  if (existsSync(`/run/netns/${name}-sw`)) await removeNetwork(name);
  const mountPoints = mounts().flatMap(({ path }) => (path.startsWith(`${dir}/`) ? [path] : []));
  // A process that is blocked in a frozen file system cannot be killed.
  for (const path of mountPoints) await run(['fsfreeze', '-u', path]);
  await killAll(`the processes in ${dir}`, () => processesUsing(dir));
  await removeSharedMemory(dir);
  for (const path of mountPoints.toReversed()) await run(['umount', '-l', path]);
  await rm(dir, { recursive: true, force: true, maxRetries: 10 });
}

/** Servers, agents and guards. A user's shell or pager in the directory is left alone. */
function processesUsing(dir: string): readonly ProcessId[] {
  const isInside = (path: string | undefined): boolean => path?.startsWith(`${dir}/`) === true;
  return liveProcesses().filter(({ pid }) => {
    const args = argumentsOf(pid);
    if (/(^|\/)postgres(:|$)/.test(args[0] ?? '')) return isInside(workingDirectory(pid));
    return args.some(isInside) && args.some((arg) => /(bin\/kornak|bin\/patroni|guard\/main\.js)$/.test(arg));
  });
}

/** A killed PostgreSQL server leaves the System V segment that line 7 of its lock file names. */
async function removeSharedMemory(dir: string): Promise<void> {
  for (const member of existsSync(dir) ? readdirSync(dir) : []) {
    const lockFile = ['data', 'disk/data'].map((data) => join(dir, member, data, 'postmaster.pid')).find(existsSync);
    if (lockFile === undefined) continue;
    const segment = readFileSync(lockFile, 'utf8').split('\n')[6]?.trim().split(/\s+/)[1];
    if (segment !== undefined && isUnattached(segment)) await run(['ipcrm', '-m', segment]);
  }
}

function isUnattached(segment: string): boolean {
  const rows = readFileSync('/proc/sysvipc/shm', 'utf8').split('\n');
  return rows.map((row) => row.trim().split(/\s+/)).some((fields) => fields[1] === segment && fields[6] === '0');
}

/** tmpfs if it has room, or else the usual temporary directory. */
export function fastTemporaryDirectory(): string {
  return hasRoomInMemory() ? SHARED_MEMORY : tmpdir();
}

function hasRoomInMemory(): boolean {
  const mount = mounts().findLast(({ path }) => path === SHARED_MEMORY);
  if (mount === undefined || mount.options.includes('noexec')) return false;
  const { bavail, bsize } = statfsSync(SHARED_MEMORY);
  return bavail * bsize >= MEMORY_NEEDED_BYTES;
}

function mounts(): readonly { readonly path: string; readonly options: string }[] {
  const lines = readFileSync('/proc/mounts', 'utf8').split('\n');
  return lines.map((line) => line.split(' ')).map(([, path = '', , options = '']) => ({ path, options }));
}
