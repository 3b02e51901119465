// collations.json in the state directory. With it, a server can be closed before it answers its first query.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { hasCode, reasonOf } from '../../../core/basics/thrown.ts';
import { type CollationMemory, PROVIDERS } from '../../../core/model/collations.ts';
import { storedFile } from '../../../system/stored-file.ts';
import { ensureDirectory } from '../../../system/write-file.ts';
import type { PostgresOptions } from '../../access/base/options.ts';

export interface CollationRecord extends CollationMemory {
  /** The roles to reject while the primary is closed. */
  readonly roles: readonly string[];
  /** The identity of the data directory that was judged. */
  readonly directory: string;
}

const LIBRARIES = z.object({ c: z.string().optional(), i: z.string().optional() });
const RECORD = z.object({
  version: z.literal(1),
  major: z.int(),
  needsReindex: z.boolean(),
  hasNewLibrary: z.boolean().optional(),
  providers: z.array(z.enum(PROVIDERS)),
  own: LIBRARIES,
  primary: LIBRARIES.optional(),
  wasPrimary: z.boolean(),
  changes: z.array(z.string()),
  roles: z.array(z.string()),
  directory: z.string(),
});
const FILE = storedFile({ version: 1, schema: RECORD, ifUnreadable: 'throw' });

export function collationRecordPath({ stateDir }: Pick<PostgresOptions, 'stateDir'>): string {
  return join(stateDir, 'collations.json');
}

/** Undefined if the file is missing, damaged or of another version. */
export function readCollationRecord(options: Pick<PostgresOptions, 'stateDir' | 'note'>): CollationRecord | undefined {
  try {
    return FILE.parse(readFileSync(collationRecordPath(options), 'utf8'));
  } catch (error) {
    if (!hasCode(error, 'ENOENT'))
      options.note?.(`ignoring ${collationRecordPath(options)}: ${reasonOf(error)}`, 'WARNING');
    return undefined;
  }
}

export async function writeCollationRecord(options: PostgresOptions, record: CollationRecord): Promise<void> {
  await ensureDirectory(options.stateDir, options.runAs);
  await FILE.write(collationRecordPath(options), record, options.runAs);
}
