// What restores and dumps leave free, because a live server may be writing to the same disk.
import { volumeOf } from '../../system/disk-space.ts';

export const RESERVE_BYTES = 256 * 2 ** 20;

export async function freeBytes(dir: string): Promise<number> {
  return (await volumeOf(dir)).freeBytes;
}
