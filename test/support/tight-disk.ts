import { execFileSync } from 'node:child_process';
import { rmSync, statfsSync } from 'node:fs';

/** Fills a test's own loop disk until that much is free. Without a size, gives the space back. */
export function leaveFree(disk: string, megabytes?: number): void {
  rmSync(`${disk}/filler`, { force: true });
  execFileSync('sync', ['--file-system', disk]);
  if (megabytes === undefined) return;
  const { bavail, bsize } = statfsSync(disk);
  execFileSync('fallocate', ['--length', String(bavail * bsize - megabytes * 2 ** 20), `${disk}/filler`]);
}
