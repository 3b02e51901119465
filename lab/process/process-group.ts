// All processes of one network namespace, frozen, thawed or killed together. Uses a cgroup where the kernel allows it,
// and otherwise signals each process.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../src/local/wait.ts';
import { signalPid } from '../../src/local/process/processes.ts';
import { run } from '../../src/local/process/run.ts';

/** The cgroup v2 mount point, or undefined if there is none that we can write to. */
export function cgroupRoot(): string | undefined {
  const mounts = readFileSync('/proc/mounts', 'utf8').split('\n');
  const root = mounts.map((line) => line.split(' ')).find(([, , type]) => type === 'cgroup2')?.[1];
  if (root === undefined) return undefined;
  const probe = join(root, `kornak-probe-${process.pid}`);
  try {
    mkdirSync(probe);
    const isUsable = existsSync(join(probe, 'cgroup.freeze')) && existsSync(join(probe, 'cgroup.kill'));
    rmdirSync(probe);
    return isUsable ? root : undefined;
  } catch {
    return undefined;
  }
}

/** Where the I/O controller is on a system that still runs it under cgroup v1. */
const BLKIO = '/sys/fs/cgroup/blkio';

function removeCgroup(dir: string): void {
  for (const entry of readdirSync(dir, { withFileTypes: true }))
    if (entry.isDirectory()) removeCgroup(join(dir, entry.name));
  rmdirSync(dir);
}

export class ProcessGroup {
  readonly #dir: string | undefined;
  readonly #namespace: string;

  constructor(namespace: string) {
    const root = cgroupRoot();
    this.#dir = root === undefined ? undefined : join(root, namespace);
    this.#namespace = namespace;
    if (this.#dir !== undefined) mkdirSync(this.#dir, { recursive: true });
  }

  /** A command prefix that runs the command in this group. */
  get prefix(): readonly string[] {
    if (this.#dir === undefined) return [];
    return ['sh', '-c', 'echo $$ > "$0" && exec "$@"', join(this.#dir, 'cgroup.procs')];
  }

  async freeze(): Promise<void> {
    const dir = this.#dir;
    if (dir === undefined) return this.signalAll('SIGSTOP');
    this.#control('cgroup.freeze', '1');
    await until(`${dir} is frozen`, () => readFileSync(join(dir, 'cgroup.events'), 'utf8').includes('frozen 1'));
  }

  async thaw(): Promise<void> {
    if (this.#dir === undefined) return this.signalAll('SIGCONT');
    this.#control('cgroup.freeze', '0');
  }

  /** Works on a frozen group too. Resolves when no process is left. */
  async kill(): Promise<void> {
    await until(`all processes of ${this.#namespace} have exited`, async () => {
      this.#control('cgroup.kill', '1');
      await this.signalAll('SIGKILL');
      await this.thaw();
      return (await this.#pids()).length === 0;
    });
  }

  /** Call this after `kill`. The kernel may need a moment to release the cgroup. */
  async remove(): Promise<void> {
    await until(`the cgroups of ${this.#namespace} are removed`, () => {
      for (const dir of [this.#dir, join(BLKIO, this.#namespace)])
        if (dir !== undefined && existsSync(dir)) removeCgroup(dir);
      return true;
    });
  }

  /**
   * Limits the group's reads, and its writes, on the block device MAJOR:MINOR until `reset`. 0 lifts the limit.
   * Under cgroup v1, the kernel's background writeback is not limited.
   */
  async limitDisk(device: string, bytesPerSecond: number): Promise<void> {
    if (existsSync(BLKIO)) return this.#limitWithBlkio(`${device} ${bytesPerSecond}`);
    if (this.#dir === undefined || !existsSync(join(this.#dir, 'io.max')))
      throw new Error('cannot limit a disk: write "+io" to /sys/fs/cgroup/cgroup.subtree_control');
    const limit = bytesPerSecond === 0 ? 'max' : bytesPerSecond;
    this.#control('io.max', `${device} rbps=${limit} wbps=${limit}`);
  }

  /** Kills the processes, and drops the cgroups and settings that they made. */
  async reset(): Promise<void> {
    await this.kill();
    await this.remove();
    if (this.#dir !== undefined) mkdirSync(this.#dir);
  }

  signalAll(signal: NodeJS.Signals): Promise<void> {
    return this.#forEachProcess((pid) => signalPid(pid, signal));
  }

  async #limitWithBlkio(rule: string): Promise<void> {
    const dir = join(BLKIO, this.#namespace);
    mkdirSync(dir, { recursive: true });
    for (const kind of ['read', 'write']) writeFileSync(join(dir, `blkio.throttle.${kind}_bps_device`), rule);
    await this.#forEachProcess((pid) => {
      try {
        writeFileSync(join(dir, 'cgroup.procs'), String(pid));
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
      }
    });
  }

  /** Repeats the lookup to catch processes that were forked in the meantime. */
  async #forEachProcess(act: (pid: number) => unknown): Promise<void> {
    const seen = new Set<number>();
    for (let pass = 0; pass < 10; pass += 1) {
      const fresh = (await this.#pids()).filter((pid) => !seen.has(pid));
      if (fresh.length === 0) return;
      for (const pid of fresh) {
        seen.add(pid);
        act(pid);
      }
    }
  }

  async #pids(): Promise<readonly number[]> {
    const { stdout } = await run(['ip', 'netns', 'pids', this.#namespace]);
    return stdout.split('\n').filter(Boolean).map(Number);
  }

  #control(file: string, value: string): void {
    if (this.#dir !== undefined && existsSync(this.#dir)) writeFileSync(join(this.#dir, file), value);
  }
}
