// The check of disk space that precedes every copy of the data. A live server or etcd may share the disk.
import { stat, statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import { sizeText } from '../core/model/units.ts';
import type { Deadline } from './deadline.ts';
import { runProgram } from './run-program.ts';
import { exists } from './write-file.ts';

export interface SpaceNeed {
  /** It does not have to exist yet. */
  readonly dir: string;
  /** Negative for files that are deleted first. Undefined if the size is unknown. */
  readonly bytes: number | undefined;
  /** Raises the reserve of a small disk. */
  readonly minReserveBytes?: number;
}

export interface Volume {
  readonly device: number;
  readonly totalBytes: number;
  readonly freeBytes: number;
  /** Files may take less space than their size. */
  readonly mayCompress: boolean;
}

/** Values for a message. `needed` includes the reserve, and `free` the files that are deleted first. */
export type Shortage = Readonly<Record<'dir' | 'needed' | 'free', string>>;

export type SpaceVerdict =
  | { readonly kind: 'fits' }
  | { readonly kind: 'unknown'; readonly warning: string }
  | { readonly kind: 'short'; readonly shortage: Shortage };

const RESERVE_BYTES_MAX = 512 * 2 ** 20;
/** ZFS, Btrfs and bcachefs, as statfs(2) identifies them. */
const COMPRESSING = new Set([0x2f_c1_2f_c1, 0x91_23_68_3e, 0xca_45_1a_4e]);

/** The space that a copy must leave free. */
export function reserveOf({ totalBytes }: Volume): number {
  return Math.min(RESERVE_BYTES_MAX, totalBytes / 10);
}

/** The file system on which `dir` is, or would be created. */
export async function volumeOf(dir: string): Promise<Volume> {
  if (dirname(dir) !== dir && !(await exists(dir))) return volumeOf(dirname(dir));
  const { blocks, bavail, bsize, type } = await statfs(dir);
  const { dev: device } = await stat(dir);
  return { device, totalBytes: blocks * bsize, freeBytes: bavail * bsize, mayCompress: COMPRESSING.has(type) };
}

/** Adds up the needs of each file system. Callers refuse if it is `short`, and only warn if it is `unknown`. */
export async function checkSpace(needs: readonly SpaceNeed[], readVolume = volumeOf): Promise<SpaceVerdict> {
  const groups = new Map<number, { dir: string; volume: Volume; shared: SpaceNeed[] }>();
  const verdicts: SpaceVerdict[] = [];
  for (const need of needs)
    try {
      const volume = await readVolume(need.dir);
      const group = groups.get(volume.device) ?? { dir: need.dir, volume, shared: [] };
      group.shared.push(need);
      groups.set(volume.device, group);
    } catch (error) {
      verdicts.push(unknown(need.dir, String(error)));
    }
  for (const { dir, volume, shared } of groups.values()) verdicts.push(judge(dir, volume, shared));
  const first = (wanted: SpaceVerdict['kind']) => verdicts.find(({ kind }) => kind === wanted);
  return first('short') ?? first('unknown') ?? { kind: 'fits' };
}

function judge(dir: string, volume: Volume, needs: readonly SpaceNeed[]): SpaceVerdict {
  if (volume.totalBytes === 0) return unknown(dir, 'the file system does not report its size');
  const known = needs.flatMap(({ bytes }) => bytes ?? []);
  const reserve = Math.max(reserveOf(volume), ...needs.map(({ minReserveBytes = 0 }) => minReserveBytes));
  const neededBytes = known.reduce((sum, bytes) => sum + Math.max(0, bytes), reserve);
  const freeBytes = known.reduce((sum, bytes) => sum + Math.max(0, -bytes), volume.freeBytes);
  const free = sizeText(freeBytes);
  if (known.length < needs.length) return unknown(dir, `its size is unknown, and ${free} is free`);
  if (neededBytes <= freeBytes) return { kind: 'fits' };
  const needed = sizeText(neededBytes);
  if (volume.mayCompress) return unknown(dir, `it needs ${needed} unless it is compressed, and ${free} is free`);
  return { kind: 'short', shortage: { dir, needed, free } };
}

function unknown(dir: string, reason: string): SpaceVerdict {
  return { kind: 'unknown', warning: `cannot tell whether the copy fits in ${dir}: ${reason}` };
}

/** The space that a directory takes, without following links in it. Undefined if it cannot be measured in time. */
export async function diskUsage(dir: string, deadline: Deadline): Promise<number | undefined> {
  if (!(await exists(dir))) return 0;
  const { kind, stdout } = await runProgram({ program: 'du', args: ['-skH', '--', dir], runAs: undefined, deadline });
  // du exits with 1 if a running server deletes a file meanwhile, and still prints the total.
  const kilobytes = kind === 'exited' ? /^\d+/.exec(stdout)?.[0] : undefined;
  return kilobytes === undefined ? undefined : Number(kilobytes) * 1024;
}
