// A rented volume for a machine of the installed cluster. PostgreSQL's and etcd's reads and writes share one limited queue.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { mkdtemp, open, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { launch, type Program } from '../../src/local/process/launch.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { type InstalledNode, SHARED_VOLUME_IMAGE } from '../installed/node.ts';
import { programsMissing } from '../process/programs-missing.ts';

const SOURCE = join(PACKAGE_ROOT, 'lab/busy-shop/limited-disk.c');
/** The control file has one double for each. */
const FIELDS = ['bytesPerSecond', 'iops', 'boot', 'readBytes', 'firstReadBytes', 'writtenBytes'] as const;
type Field = (typeof FIELDS)[number];

export interface DiskLimit {
  readonly bytesPerSecond: number;
  readonly iops: number;
}

/** Returns why limited disks are unavailable, or undefined if they work. */
export function limitedDisksMissing(): string | undefined {
  if (!existsSync('/dev/fuse')) return '/dev/fuse does not exist';
  if (!existsSync('/usr/include/fuse3')) return 'libfuse3-dev is not installed';
  return programsMissing('gcc', 'mkfs.xfs');
}

export class LimitedDisk {
  readonly #node: InstalledNode;
  readonly #control: string;
  #server: Program | undefined;

  constructor(node: InstalledNode) {
    this.#node = node;
    this.#control = join(node.disk, 'limited-disk.control');
  }

  /** Call this before the machine's first boot. The disk starts without a limit, and takes only the space that is written. */
  async attach(sizeMB: number): Promise<void> {
    const { disk, name } = this.#node;
    const image = join(disk, SHARED_VOLUME_IMAGE);
    const dir = await mkdtemp('/var/tmp/kornak-limited-disk-');
    try {
      const program = join(dir, 'limited-disk');
      const backing = join(dir, 'backing');
      await runChecked(['gcc', '-O2', '-D_FILE_OFFSET_BITS=64', '-o', program, SOURCE, '-lfuse3', '-lm']);
      await runChecked(['mkfs.xfs', '-q', '-d', `file,name=${backing},size=${sizeMB}m`]);
      await writeFile(this.#control, new Float64Array(FIELDS.length));
      await writeFile(image, '');
      // A real disk does not wait for a processor.
      const favored = ['sh', '-c', 'echo -10 >/proc/self/autogroup; exec nice -n -10 "$@"', 'sh'];
      const command = [...favored, program, backing, this.#control, image];
      this.#server = launch({ command, logFile: join(disk, 'limited-disk.log'), orphanSignal: 'KILL' });
      await until(`the disk of ${name} is attached`, () => statSync(image).size > 0);
    } finally {
      // The server keeps the file open, so its space is freed however the run ends.
      await rm(dir, { recursive: true });
    }
  }

  /** undefined lifts the limit. */
  async limit(limit: DiskLimit | undefined): Promise<void> {
    if (limit !== undefined) await this.#set('iops', limit.iops);
    await this.#set('bytesPerSecond', limit?.bytesPerSecond ?? 0);
  }

  /** For a machine that is off: lifts the limit, empties the kernel's cache, and starts `firstReadBytes` from zero. */
  async makeCold(): Promise<void> {
    await this.limit(undefined);
    await this.#node.releaseVolume();
    const users = ['losetup', '-j', join(this.#node.disk, SHARED_VOLUME_IMAGE)];
    await until(`the disk of ${this.#node.name} is unmounted`, async () => (await runChecked(users)) === '');
    await this.#set('boot', this.get('boot') + 1);
    await this.#set('firstReadBytes', 0);
  }

  get(field: Field): number {
    return readFileSync(this.#control).readDoubleLE(offsetOf(field));
  }

  /** Call this after the cluster's removal. */
  async remove(): Promise<void> {
    this.#server?.signal('SIGKILL');
    await this.#server?.ended;
  }

  async #set(field: Field, value: number): Promise<void> {
    const file = await open(this.#control, 'r+');
    try {
      await file.writev([Float64Array.of(value)], offsetOf(field));
    } finally {
      await file.close();
    }
  }
}

function offsetOf(field: Field): number {
  return FIELDS.indexOf(field) * Float64Array.BYTES_PER_ELEMENT;
}
