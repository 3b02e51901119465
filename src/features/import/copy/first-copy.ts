// Copies the schema and the rows from one snapshot of the source, and verifies the copy.
import type { Query } from '../../feature.ts';
import type { ImportResult } from '../api.ts';
import { compareSnapshot } from '../check/stages.ts';
import type { Check } from '../check/verdict.ts';
import { ifAny } from '../lists.ts';
import { fixPaths, resetStatement } from '../load/search-path.ts';
import { completeTables } from '../load/steps.ts';
import type { Unfinished } from '../load/unfinished.ts';
import { atSource } from '../source/session.ts';
import { assertSameSchema } from '../source/signature.ts';
import type { Table } from '../source/survey.ts';
import { asOwner, completeLoad } from '../staging/staging.ts';
import { forceRowSecurity } from './last-steps.ts';
import { fetchSchema, prepareForRows, removeArchive, setPrivileges } from './schema.ts';
import { withGrowth } from './supervise.ts';
import { type Copy, copyRows, holdSnapshot, jobsOf } from './tables.ts';

/** A replication slot's snapshot, which is valid until `release`. */
export interface SlotSnapshot {
  readonly id: string;
  readonly release: () => Promise<unknown>;
}

export interface Copied extends Pick<ImportResult, 'compared' | 'notes'> {
  readonly unfinished: readonly Unfinished[];
}

/** Unlike TRUNCATE, this works on a table that a foreign key refers to. */
export async function deleteRows(here: Query, tables: readonly Table[]): Promise<void> {
  for (const { name, filter } of tables) await here(`DELETE FROM ONLY ${name} ${filter ?? ''}`);
}

/** The rows are compared before the indexes are built, so that the source's snapshot and locks are released early. */
export async function copyDatabase(copy: Copy, slot?: SlotSnapshot): Promise<Copied & { readonly check: Check }> {
  const { survey, loader } = copy;
  try {
    const { load, notes, check, compared } = await atSource(copy, copy.request, async (source) => {
      copy.progress({ phase: 'copying the schema' });
      const snapshot = await holdSnapshot(source, survey.tables, slot?.id);
      await slot?.release();
      await assertSameSchema(source, survey.signature);
      const schema = await fetchSchema(copy, snapshot);
      const refused = await prepareForRows(copy, schema);
      await asOwner(copy, loader, async (here) => {
        await forceRowSecurity(here, survey, false);
        await deleteRows(
          here,
          survey.tables.filter(({ filter }) => filter !== null),
        );
      });
      await withGrowth(copy, 'copying rows', (current) => copyRows(current, survey.tables, snapshot, schema.entries));
      return { load: schema, notes: refused, ...(await compareSnapshot(copy, source, snapshot)) };
    });
    const unfinished = await withGrowth(copy, 'building indexes', (target) => completeTables({ ...load, target }));
    await fixPaths(copy, loader.name, copy.adaptations?.temporaryPaths ?? [], resetStatement);
    copy.progress({ phase: 'analyzing' });
    await completeLoad(copy, loader, jobsOf(copy));
    await setPrivileges(copy);
    return { check, compared, unfinished, notes: [...ifAny(load.omitted, (names) => `Left out: ${names}.`), ...notes] };
  } finally {
    await removeArchive(copy);
  }
}
