import { stat } from 'node:fs/promises';

/** The device that holds a file, as MAJOR:MINOR, which is its name in /sys/dev/block. */
export async function deviceOf(path: string): Promise<string> {
  const { dev } = await stat(path, { bigint: true });
  return `${(dev >> 8n) & 0xfffn}:${(dev & 0xffn) | ((dev >> 12n) & 0xffffff00n)}`;
}
