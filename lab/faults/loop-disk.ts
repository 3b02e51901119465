// A small ext4 file system on a loop device that can be frozen, filled, broken or made read-only. A timer process thaws
// and unmounts it even if the test dies, because a process blocked in a frozen file system cannot be killed.
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { mkdirSync, realpathSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { until } from '../../src/local/wait.ts';

const run = promisify(execFile);
const SIZE_MIB = 400;
const FILLER = '.filler';
const AFTER_ALL_S = 240;
const FROZEN_MAX_S = 45;

/** Returns why loop disks are unavailable, or undefined if they work. */
export function loopDisksRefused(): string | undefined {
  if (userInfo().uid !== 0) return 'not root';
  const dir = join(tmpdir(), `kornak-loop-${process.pid}`);
  try {
    mkdirSync(dir);
    const disk = new LoopDisk(join(dir, 'image'), join(dir, 'mount'), 'root');
    execFileSync('fsfreeze', ['-f', disk.path], { stdio: 'pipe' });
    execFileSync('fsfreeze', ['-u', disk.path], { stdio: 'pipe' });
    disk.dispose();
    return undefined;
  } catch (error) {
    return `loop devices or fsfreeze are not permitted: ${String(error).split('\n')[0]}`;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

export interface LoopDiskOptions {
  readonly sizeMiB?: number;
  /** The caller guarantees the cleanup, so no timer unmounts the disk. */
  readonly isKept?: boolean;
}

export class LoopDisk {
  readonly path: string;
  readonly #image: string;
  readonly #owner: string;
  readonly #sizeMiB: number;
  readonly #reaper: ChildProcess | undefined;
  #thawer: ChildProcess | undefined;
  #isBroken = false;

  constructor(image: string, path: string, owner: string, options: LoopDiskOptions = {}) {
    this.path = path;
    this.#image = image;
    mkdirSync(path, { recursive: true });
    this.#owner = owner;
    this.#sizeMiB = options.sizeMiB ?? SIZE_MIB;
    this.#make();
    this.#reaper =
      options.isKept === true ? undefined : later(AFTER_ALL_S, `fsfreeze -u '${path}'; umount -l '${path}'`);
  }

  /** Every write waits, its process in state D. */
  async freeze(): Promise<void> {
    this.#thawer = later(FROZEN_MAX_S, `fsfreeze -u '${this.path}'`);
    await run('fsfreeze', ['-f', this.path]);
  }

  async thaw(): Promise<void> {
    await run('fsfreeze', ['-u', this.path]);
    this.#thawer?.kill('SIGKILL');
    this.#thawer = undefined;
  }

  /** Drops all writes that were not synced. Until `remount`, further I/O fails with EIO. Needs xfs_io. */
  async break(): Promise<void> {
    if (this.#isBroken) return;
    // On a path that is not mounted, xfs_io would shut down the file system around it.
    const device = (await run('findmnt', ['-n', '-o', 'SOURCE', '--mountpoint', this.path])).stdout.trim();
    const image = (await run('losetup', ['-n', '-O', 'BACK-FILE', device])).stdout.trim();
    if (image !== realpathSync(this.#image)) throw new Error(`${this.path} is not a mount of ${this.#image}`);
    if (this.#thawer !== undefined) await this.thaw();
    await run('xfs_io', ['-x', '-c', 'shutdown', this.path]);
    this.#isBroken = true;
  }

  /** Mounts the disk again, which replays its journal. No process may be using it. */
  async remount(): Promise<void> {
    await this.#unmount();
    this.#mount();
  }

  /** As the kernel does when it finds the file system damaged. */
  async makeReadOnly(): Promise<void> {
    const { stdout } = await run('findmnt', ['-n', '-o', 'SOURCE', this.path]);
    writeFileSync(`/sys/fs/ext4/${basename(stdout.trim())}/trigger_fs_error`, '1');
  }

  /** Replaces the disk with an empty one. No process may be using it. */
  async replace(): Promise<void> {
    await run('umount', [this.path]);
    this.#make();
  }

  /** Runs fsck, as a reboot would. No process may be using the disk. */
  async repair(): Promise<void> {
    await this.#unmount();
    // 1: errors were corrected.
    await run('e2fsck', ['-f', '-y', this.#image]).catch((error: unknown) => {
      if (!(error instanceof Error && 'code' in error && error.code === 1)) throw error;
    });
    this.#mount();
  }

  /** Mounts at `path`, while `look` runs, only the data that would survive a power cut. */
  async afterPowerCut<T>(path: string, look: () => T): Promise<T> {
    const image = `${this.#image}.cut`;
    await run('cp', ['--sparse=always', this.#image, image]);
    mkdirSync(path, { recursive: true });
    await run('mount', ['-o', 'loop', image, path]);
    try {
      return look();
    } finally {
      await run('umount', ['-l', path]);
      rmSync(image);
    }
  }

  /** Leaves a few MiB, less than a WAL segment. */
  async fill(): Promise<void> {
    const { stdout } = await run('stat', ['-f', '-c', '%a %S', this.path]);
    const [blocks = 0, size = 0] = stdout.trim().split(' ').map(Number);
    // PostgreSQL writes meanwhile, and the file system reserves some space for metadata.
    for (let leftMiB = 4; leftMiB < 16; leftMiB += 1) {
      const length = String(blocks * size - leftMiB * 1024 * 1024);
      const isDone = await run('fallocate', ['-l', length, join(this.path, FILLER)]).then(
        () => true,
        () => false,
      );
      if (isDone) return;
      this.unfill();
    }
    throw new Error(`${this.path} could not be filled`);
  }

  /** Leaves no free block, so that even a small file cannot be written. */
  async fillCompletely(): Promise<void> {
    await this.fill();
    const append = ['if=/dev/zero', `of=${join(this.path, FILLER)}`, 'bs=1k', 'oflag=append', 'conv=notrunc'];
    // Writing back releases the blocks that delayed allocation had reserved.
    for (let pass = 0; pass < 2; pass += 1) {
      await run('sync', ['-f', this.path]);
      await run('dd', append, { env: { ...process.env, LC_ALL: 'C' } }).catch((error: unknown) => {
        if (!String(error).includes('No space left')) throw error;
      });
    }
  }

  unfill(): void {
    rmSync(join(this.path, FILLER), { force: true });
  }

  dispose(): void {
    attempt(() => execFileSync('fsfreeze', ['-u', this.path], { stdio: 'pipe' }));
    attempt(() => execFileSync('umount', ['-l', this.path], { stdio: 'pipe' }));
    for (const helper of [this.#reaper, this.#thawer]) helper?.kill('SIGKILL');
    rmSync(this.#image, { force: true });
  }

  #make(): void {
    rmSync(this.#image, { force: true });
    execFileSync('truncate', ['-s', `${this.#sizeMiB}M`, this.#image]);
    execFileSync('mkfs.ext4', ['-q', '-m', '0', this.#image], { stdio: 'pipe' });
    this.#mount();
    rmSync(join(this.path, 'lost+found'), { recursive: true });
    execFileSync('chown', [`${this.#owner}:`, this.path]);
    execFileSync('chmod', ['700', this.path]);
    execFileSync('sync', ['-f', this.path]);
  }

  async #unmount(): Promise<void> {
    await until(`${this.path} is unmounted`, () => run('umount', [this.path]));
    // Each mount namespace that was created meanwhile has a copy of the mount, so mounting would reuse the damaged file system.
    // Removing the mount point detaches those copies.
    rmdirSync(this.path);
    mkdirSync(this.path);
    await until('the loop device is detached', async () => (await run('losetup', ['-j', this.#image])).stdout === '');
  }

  #mount(): void {
    this.#isBroken = false;
    execFileSync('mount', ['-o', 'loop,errors=remount-ro', this.#image, this.path], { stdio: 'pipe' });
  }
}

function attempt(act: () => unknown): void {
  try {
    act();
  } catch {
    // Not frozen, or not mounted any more.
  }
}

function later(seconds: number, command: string): ChildProcess {
  const child = spawn('sh', ['-c', `exec 2>/dev/null; sleep ${seconds}; ${command}`], {
    detached: true,
    stdio: 'ignore',
    cwd: '/',
  });
  child.unref();
  return child;
}
