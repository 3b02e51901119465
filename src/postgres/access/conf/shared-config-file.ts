// Keeps a copy of the dynamic configuration in the data directory, as Patroni does, to restore it if etcd is wiped.
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { compactJson } from '../../../core/layout/compact-json.ts';
import { recordFromJson } from '../../../core/layout/fields.ts';
import type { JsonRecord } from '../../../core/basics/json-record.ts';
import type { PostgresOptions } from '../base/options.ts';
import { unfinishedWork } from '../data/unfinished-mark.ts';
import { readIfPresent, removeFile, writeFileIfChanged } from '../../../system/write-file.ts';

export const DYNAMIC_FILE = 'patroni.dynamic.json';

/** Returns undefined if there is no copy that is known to belong to this cluster. */
export async function readSharedConfig(
  where: Pick<PostgresOptions, 'dataDir' | 'stateDir'>,
): Promise<JsonRecord | undefined> {
  if ((await unfinishedWork(where)) !== undefined) return undefined;
  return recordFromJson((await readIfPresent(join(where.dataDir, DYNAMIC_FILE))) ?? '');
}

export async function writeSharedConfig(
  { dataDir, runAs }: Pick<PostgresOptions, 'dataDir' | 'runAs'>,
  config: JsonRecord,
): Promise<void> {
  const mode = (await stat(dataDir)).mode & 0o640;
  await writeFileIfChanged({ path: join(dataDir, DYNAMIC_FILE), mode, owner: runAs }, compactJson(config));
}

/** A file that came with a clone or a backup may belong to another cluster. */
export async function forgetSharedConfig({ dataDir }: PostgresOptions): Promise<void> {
  await removeFile(join(dataDir, DYNAMIC_FILE));
}
