import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { configDirOf, confNamesOf, type PostgresOptions } from '../base/options.ts';
import { copyOwned, readIfPresent } from '../../../system/write-file.ts';

/**
 * Saves NAME.backup in the data directory, for clones and backups that omit the configuration directory. Never fails.
 */
export async function saveBackupCopies(options: PostgresOptions): Promise<void> {
  const { conf, base } = confNamesOf(options);
  for (const name of [conf, base, 'pg_hba.conf', 'pg_ident.conf', 'pg_hosts.conf']) {
    const from = join(configDirOf(options), name);
    const to = join(options.dataDir, `${name}.backup`);
    try {
      const text = await readIfPresent(from);
      if (text !== undefined && text !== (await readIfPresent(to))) await copyOwned(from, to, options.runAs);
    } catch (error) {
      options.note?.(`could not copy ${from} to ${to}: ${reasonOf(error)}`, 'WARNING');
    }
  }
}
