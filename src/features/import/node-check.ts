// Checks that one member can hold the imported database. A standby without its locale or an extension would fail only after a failover.
import { join } from 'node:path';
import { IMPORT_ERRORS } from '../../errors/features/import.ts';
import type { Problem } from '../../errors/problem.ts';
import { SqlFailure } from '../../postgres/access/base/sql-failure.ts';
import { checkSpace } from '../../system/disk-space.ts';
import { exists } from '../../system/write-file.ts';
import { freeBytes, RESERVE_BYTES } from '../copies/disk-watch.ts';
import type { Query } from '../feature.ts';
import { selectRow } from '../query.ts';
import type { NodeNeeds, NodeReport } from './api.ts';
import { ifAny } from './lists.ts';

const INVALID_VALUE = '22023';
const FACTS = `select pg_size_bytes(current_setting('max_wal_size')) as "walBytes",
  array(select wanted from unnest($1::text[]) wanted where wanted not in (select name from pg_available_extensions)) as missing`;

export async function checkNode(query: Query, member: string, dataDir: string, needs: NodeNeeds): Promise<NodeReport> {
  const { walBytes, missing } = await selectRow<{ walBytes: number; missing: string[] }>(query, FACTS, [
    needs.extensions,
  ]);
  const problems: Problem[] = [
    ...ifAny(missing, (extensions) => IMPORT_ERRORS.extensionsMissing({ member, extensions })),
  ];
  // The server's own view counts, and this also works on a standby.
  for (const locale of needs.locales)
    await query("select set_config('lc_time', $1, true)", [locale]).catch((error: unknown) => {
      if (!(error instanceof SqlFailure && error.code === INVALID_VALUE)) throw error;
      problems.push(IMPORT_ERRORS.localeMissing({ member, locale }));
    });
  for (const file of needs.files ?? [])
    if (!(await exists(file)))
      problems.push(
        IMPORT_ERRORS.cannotFollow({
          reason: `${member} lacks ${file}`,
          remedy: 'copy that file to every node',
        }),
      );
  const walDir = join(dataDir, 'pg_wal');
  const space = await checkSpace([
    { dir: dataDir, bytes: needs.bytes, minReserveBytes: RESERVE_BYTES },
    { dir: walDir, bytes: Math.min(needs.bytes, walBytes), minReserveBytes: RESERVE_BYTES },
  ]);
  if (space.kind === 'short') problems.push(IMPORT_ERRORS.noSpace({ member, ...space.shortage }));
  return { member, free_bytes: Math.min(await freeBytes(dataDir), await freeBytes(walDir)), problems };
}
