// Copies the schema and the rows from one snapshot of the source, and verifies the copy.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Query } from '../../feature.ts';
import type { ImportResult } from '../api.ts';
import { compareSnapshot } from '../check/stages.ts';
import type { Check } from '../check/verdict.ts';
import { ifAny } from '../lists.ts';
import { atSource } from '../source/session.ts';
import { assertSameSchema } from '../source/signature.ts';
import type { Table } from '../source/survey.ts';
import { restoreCommand, selectEntries } from '../staging/archive.ts';
import { asOwner, completeLoad } from '../staging/staging.ts';
import { runPipeline } from '../target.ts';
import { copySettings, forceRowSecurity } from './last-steps.ts';
import { withGrowth } from './supervise.ts';
import { type Copy, copyRows, dumpSchema, holdSnapshot, jobsOf } from './tables.ts';

/** A replication slot's snapshot, which is valid until `release`. */
export interface SlotSnapshot {
  readonly id: string;
  readonly release: () => Promise<unknown>;
}

export type Copied = Pick<ImportResult, 'compared' | 'notes'>;

/** Unlike TRUNCATE, this works on a table that a foreign key refers to. */
export async function deleteRows(here: Query, tables: readonly Table[]): Promise<void> {
  for (const { name, filter } of tables) await here(`DELETE FROM ONLY ${name} ${filter ?? ''}`);
}

/** The rows are compared before the indexes are built, so that the source's snapshot and locks are released early. */
export async function copyDatabase(copy: Copy, slot?: SlotSnapshot): Promise<Copied & { readonly check: Check }> {
  const { survey, loader } = copy;
  const path = join(copy.dir, 'schema.dump');
  try {
    const { args, omitted, check, compared } = await atSource(copy, copy.request, async (source) => {
      copy.progress({ phase: 'copying the schema' });
      const snapshot = await holdSnapshot(source, survey.tables, slot?.id);
      await slot?.release();
      await assertSameSchema(source, survey.signature);
      await dumpSchema(copy, snapshot, path);
      const entries = await selectEntries(copy, path, loader);
      await runPipeline(
        copy,
        'creating the schema',
        restoreCommand(copy, loader, '--section=pre-data', ...entries.args),
      );
      await asOwner(copy, loader, async (here) => {
        await forceRowSecurity(here, survey, false);
        await deleteRows(
          here,
          survey.tables.filter(({ filter }) => filter !== null),
        );
      });
      await withGrowth(copy, 'copying rows', (current) => copyRows(current, survey.tables, snapshot));
      return { ...entries, ...(await compareSnapshot(copy, source, snapshot)) };
    });
    const indexes = restoreCommand(copy, loader, '--section=post-data', `--jobs=${jobsOf(copy)}`, ...args);
    await withGrowth(copy, 'building indexes', (current) =>
      runPipeline(current, 'creating indexes and constraints', indexes),
    );
    copy.progress({ phase: 'analyzing' });
    await completeLoad(copy, loader, jobsOf(copy));
    const notes = await asOwner(copy, loader, async (here) => {
      for (const name of survey.privateRoutines) await here(`REVOKE ALL ON ROUTINE ${name} FROM PUBLIC`);
      return copySettings(here, copy);
    });
    return { check, compared, notes: [...ifAny(omitted, (names) => `Left out: ${names}.`), ...notes] };
  } finally {
    await rm(path, { force: true });
  }
}
