import { join } from 'node:path';
import type { PostgresOptions } from '../base/options.ts';
import { removeFile, writeFileIfChanged } from '../../../system/write-file.ts';

/** While this file exists, PostgreSQL starts read-only, no matter who starts it. */
export async function putStandbySignal(options: Pick<PostgresOptions, 'dataDir' | 'runAs'>): Promise<void> {
  const path = join(options.dataDir, 'standby.signal');
  await writeFileIfChanged({ path, mode: 0o600, owner: options.runAs }, '');
}

export async function removeSignals(options: PostgresOptions): Promise<void> {
  for (const name of ['standby.signal', 'recovery.signal', 'promote']) await removeFile(join(options.dataDir, name));
}
