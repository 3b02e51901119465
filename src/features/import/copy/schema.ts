// Restores the schema in the same way for the trial and for the copy.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { applyGrants } from '../adapt/grants.ts';
import { storeSettings } from '../adapt/settings.ts';
import { closingStatements } from '../adapt/unfiltered.ts';
import { except, readArchive, withDependents } from '../load/archive.ts';
import type { Load } from '../load/run.ts';
import { fixPaths } from '../load/search-path.ts';
import { createTables } from '../load/steps.ts';
import { selectEntries, type Selection } from '../staging/selection.ts';
import { asOwner } from '../staging/staging.ts';
import { type Copy, dumpSchema, dumpTables, jobsOf } from './tables.ts';

function archiveOf({ dir }: Copy): string {
  return join(dir, 'schema.dump');
}

/** The caller must call `removeArchive`. */
export async function fetchSchema(copy: Copy, snapshot?: string): Promise<Selection> {
  await dumpSchema(copy, snapshot, archiveOf(copy));
  return selectFromArchive(copy);
}

/** The same for some tables. */
export async function fetchTables(copy: Copy, names: readonly string[]): Promise<Selection> {
  await dumpTables(copy, names, archiveOf(copy));
  return selectFromArchive(copy);
}

async function selectFromArchive(copy: Copy): Promise<Selection> {
  const { path, entries } = await readArchive(copy, archiveOf(copy));
  const objects = new Set(copy.survey.exclusions.objects.map(({ id }) => id));
  const named = entries.filter(({ object }) => objects.has(object));
  const excluded = withDependents(entries, named, ({ object }) => object.startsWith('0 '));
  return selectEntries(copy, { path, entries: except(entries, excluded) }, copy.loader, jobsOf(copy));
}

export function removeArchive(copy: Copy): Promise<void> {
  return rm(archiveOf(copy), { force: true });
}

/** Creates all that comes before the rows, and returns notes. */
export async function prepareForRows(copy: Copy, load: Load): Promise<readonly string[]> {
  const { fixedPaths = [], settings = [] } = copy.adaptations ?? {};
  const fixed = new Set(fixedPaths.map(({ id }) => id));
  await createTables(load, {
    concerns: ({ object }) => fixed.has(object),
    run: () => fixPaths(copy, copy.loader.name, fixedPaths),
  });
  return storeSettings(copy, copy.loader.name, settings);
}

export function setPrivileges(copy: Copy): Promise<void> {
  const { loader, survey, adaptations } = copy;
  return asOwner(copy, loader, async (here) => {
    const { closed = [], grants } = adaptations ?? {};
    await applyGrants(here, {
      statements: [...closingStatements(loader.database, closed), ...(grants?.statements ?? [])],
    });
    for (const name of survey.privateRoutines) await here(`REVOKE ALL ON ROUTINE ${name} FROM PUBLIC`);
    if (survey.closesRoutines) await here('ALTER DEFAULT PRIVILEGES REVOKE ALL ON ROUTINES FROM PUBLIC');
  });
}
