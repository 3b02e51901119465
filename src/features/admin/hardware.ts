// Measures the resources that PostgreSQL may use on this machine.
import { readdir, readFile, realpath, statfs } from 'node:fs/promises';
import { availableParallelism, totalmem } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import type { Shape } from '../../client/endpoint.ts';
import { deviceOf } from '../../system/block-device.ts';

export const HARDWARE = z.object({
  memoryBytes: z.number(),
  cores: z.number(),
  storage: z.enum(['ssd', 'hdd', 'unknown']),
  /** The size of the file system that holds pg_wal. */
  walDiskBytes: z.number().optional(),
  /** Likewise for the data. If it is absent, the WAL's disk is assumed. */
  dataDiskBytes: z.number().optional(),
});
export type Hardware = Shape<typeof HARDWARE>;

/** Returns the text of a file, or undefined if it cannot be read. */
export type ReadText = (path: string) => Promise<string | undefined>;

const CGROUP_ROOT = '/sys/fs/cgroup';
const STACKED_DEVICES_MAX = 8;

export const readText: ReadText = (path) => readFile(path, 'utf8').catch(() => undefined);

export async function readHardware(dataDir: string): Promise<Hardware> {
  // An adopted PostgreSQL may run in another cgroup than the agent.
  const pid = /^\d+/.exec((await readText(join(dataDir, 'postmaster.pid'))) ?? '')?.[0] ?? 'self';
  const groups = (await readText(`/proc/${pid}/cgroup`)) ?? (await readText('/proc/self/cgroup')) ?? '';
  const limits = await cgroupLimits(groups, readText);
  const walDisk = await statfs(join(dataDir, 'pg_wal')).catch(() => undefined);
  const dataDisk = await statfs(dataDir).catch(() => undefined);
  return {
    memoryBytes: Math.min(totalmem(), limits.memoryBytes),
    cores: Math.min(availableParallelism(), limits.cores),
    storage: await storageOf(dataDir).catch(() => 'unknown' as const),
    walDiskBytes: walDisk && walDisk.blocks * walDisk.bsize,
    dataDiskBytes: dataDisk && dataDisk.blocks * dataDisk.bsize,
  };
}

/** The tightest limits of a cgroup and its ancestors, or Infinity. `groups` is the text of /proc/PID/cgroup, in version 1 or 2. */
export async function cgroupLimits(groups: string, read: ReadText): Promise<Pick<Hardware, 'memoryBytes' | 'cores'>> {
  const numberIn = async (dir: string, file: string): Promise<number> => Number(await read(join(dir, file)));
  const memory: number[] = [];
  const cpu: number[] = [];
  for (const dir of cgroupDirectories(groups)) {
    for (const file of ['memory.max', 'memory.high', 'memory.limit_in_bytes']) memory.push(await numberIn(dir, file));
    const [quota, period] = ((await read(join(dir, 'cpu.max'))) ?? '').split(' ');
    cpu.push(Number(quota) / Number(period));
    cpu.push((await numberIn(dir, 'cpu.cfs_quota_us')) / (await numberIn(dir, 'cpu.cfs_period_us')));
  }
  // "max", -1 and a missing file all mean that there is no limit.
  const least = (values: readonly number[]): number => Math.min(...values.filter((value) => value > 0));
  return { memoryBytes: least(memory), cores: Math.max(1, Math.floor(least(cpu))) };
}

function cgroupDirectories(groups: string): readonly string[] {
  return [...groups.matchAll(/^\d+:([^:\n]*):(\/.*)$/gm)].flatMap(([, controllers = '', path = '']) => {
    if (controllers !== '' && !/(^|,)(memory|cpu)(,|$)/.test(controllers)) return [];
    const parts = path.split('/').filter((part) => part !== '' && part !== '..');
    return Array.from({ length: parts.length + 1 }, (_, depth) =>
      join(CGROUP_ROOT, controllers, ...parts.slice(0, depth)),
    );
  });
}

async function storageOf(path: string): Promise<Hardware['storage']> {
  return deviceStorage(`/sys/dev/block/${await deviceOf(path)}`, 0);
}

async function deviceStorage(link: string, depth: number): Promise<Hardware['storage']> {
  const device = await realpath(link);
  // LVM, RAID and encrypted volumes list the devices that they are built on.
  const [below] = await readdir(join(device, 'slaves')).catch(() => []);
  if (below !== undefined && depth < STACKED_DEVICES_MAX)
    return deviceStorage(join(device, 'slaves', below), depth + 1);
  const disk = (await readText(join(device, 'partition'))) === undefined ? device : dirname(device);
  const rotational = (await readText(join(disk, 'queue/rotational')))?.trim();
  if (rotational === '0') return 'ssd';
  // Virtual disks claim to rotate, whatever is behind them.
  const vendor = (await readText(join(disk, 'device/vendor'))) ?? '';
  const isVirtual = !basename(disk).startsWith('sd') || /QEMU|VMware|Msft|Google|VBOX/i.test(vendor);
  return rotational === '1' && !isVirtual ? 'hdd' : 'unknown';
}
