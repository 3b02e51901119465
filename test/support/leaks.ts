import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';

/** Table data, WAL, and files that are meant to contain passwords. */
const PASSED_OVER = /^(base|global|pg_wal|pg_tblspc|[0-9A-F]{24}.*|.*\.yml|.*pgpass.*|initdb-password)$/;
const BYTES_MAX = 64 * 1024 * 1024;

/** The files below `dir`, and the command lines that mention `dir`, that contain one of the secrets. */
export async function leaksIn(
  dir: string,
  commandLines: string,
  secrets: readonly string[],
): Promise<readonly string[]> {
  const leaks = commandLines
    .split('\n')
    .filter((line) => line.includes(dir) && secrets.some((secret) => line.includes(secret)));
  const look = async (path: string): Promise<void> => {
    const content = (await stat(path)).size > BYTES_MAX ? '' : await readFile(path);
    if (secrets.some((secret) => content.includes(secret))) leaks.push(path);
  };
  for (const entry of await readdir(dir, { withFileTypes: true }).catch(() => [])) {
    if (PASSED_OVER.test(entry.name)) continue;
    if (entry.isDirectory()) leaks.push(...(await leaksIn(join(dir, entry.name), '', secrets)));
    if (entry.isFile()) await look(join(dir, entry.name)).catch(() => undefined);
  }
  return leaks;
}
