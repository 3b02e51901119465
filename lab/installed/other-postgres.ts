import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';

/** Points rendered configuration files to /opt/kornak-test if this computer lacks Debian's package of their PostgreSQL version. */
export async function useAvailablePostgres(files: readonly string[]): Promise<void> {
  for (const file of files.filter((path) => path.endsWith('.yml'))) {
    const text = await readFile(file, 'utf8');
    const [dir, version] = /\/usr\/lib\/postgresql\/(\d+)\/bin/.exec(text) ?? [];
    if (dir !== undefined && !existsSync(dir))
      await writeFile(file, text.replaceAll(dir, `/opt/kornak-test/postgresql-${version}/bin`));
  }
}
