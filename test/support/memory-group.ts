// A memory cgroup for a test. Above its limit, the kernel's OOM killer chooses among its processes.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from './real-clock.ts';

const IS_V2 = existsSync('/sys/fs/cgroup/cgroup.controllers');
const ROOT = IS_V2 ? '/sys/fs/cgroup' : '/sys/fs/cgroup/memory';
const MIB = 1024 * 1024;
const EAT = 'const held = []; for (;;) held.push(Buffer.alloc(4 * 1024 * 1024, 1));';

export class MemoryGroup {
  readonly #dir: string;

  constructor(limitMiB: number) {
    this.#dir = join(ROOT, `kornak-${process.pid}-${performance.now().toFixed(0)}`);
    mkdirSync(this.#dir);
    try {
      writeFileSync(join(this.#dir, IS_V2 ? 'memory.max' : 'memory.limit_in_bytes'), String(limitMiB * MIB));
      const swap = join(this.#dir, 'memory.swap.max');
      if (existsSync(swap)) writeFileSync(swap, '0');
    } catch (error) {
      rmdirSync(this.#dir);
      throw error;
    }
  }

  /** What to put before a command so that it, and what it starts, runs under the limit. */
  get command(): readonly string[] {
    return ['/bin/sh', '-c', `echo $$ > ${this.#dir}/cgroup.procs && exec "$@"`, 'sh'];
  }

  /** Removes the group once it is empty. A killed process stays in it until it is reaped. */
  async dispose(): Promise<void> {
    await eventually('the memory group is empty', () => {
      try {
        rmdirSync(this.#dir);
        return true;
      } catch {
        return false;
      }
    });
  }
}

/** The reason why memory limits are unavailable here, or undefined if they work. */
export async function memoryGroupsRefused(): Promise<string | undefined> {
  let group: MemoryGroup;
  try {
    group = new MemoryGroup(128);
  } catch (error) {
    return `no memory cgroup can be made: ${String(error).split('\n')[0]}`;
  }
  try {
    const [shell, ...rest] = [...group.command, process.execPath, '-e', EAT];
    // Keep the allocation bounded in case the limit is not enforced.
    const { signal } = spawnSync(shell, rest, { timeout: 20_000, killSignal: 'SIGTERM', stdio: 'ignore' });
    return signal === 'SIGKILL' ? undefined : 'the kernel does not enforce the limit of a memory cgroup';
  } finally {
    await group.dispose();
  }
}
