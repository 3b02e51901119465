import { readFile } from 'node:fs/promises';

/** All mount points that this process sees, including bind mounts, which device numbers do not reveal. */
export async function mountPoints(): Promise<readonly string[]> {
  const text = await readFile('/proc/self/mountinfo', 'utf8').catch(() => '');
  return mountPointsFromText(text);
}

/** The fifth field of each line of /proc/self/mountinfo, in which spaces are escaped in octal. */
export function mountPointsFromText(text: string): readonly string[] {
  return text
    .split('\n')
    .map((line) => line.split(' ')[4])
    .filter((path) => path !== undefined)
    .map((path) => path.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCodePoint(parseInt(octal, 8))));
}

/** The mount point at or below the path, if any. It prevents renaming the directory with its contents. */
export function mountInTheWay(mounts: readonly string[], path: string): string | undefined {
  return mounts.find((mount) => mount === path || mount.startsWith(`${path}/`));
}

/** The innermost mount that holds the path. rename(2) works only within one mount. */
export function mountOf(mounts: readonly string[], path: string): string {
  const holding = mounts.filter((mount) => `${path}/`.startsWith(`${mount}/`));
  return holding.toSorted((a, b) => b.length - a.length)[0] ?? '/';
}
