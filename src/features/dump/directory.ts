// The dumps of one cluster: PATH/SCOPE/ID, each with manifest.json, roles.sql and one file per database.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { reasonOf } from '../../core/basics/thrown.ts';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { Refusal } from '../../system/refusal.ts';
import { storedFile } from '../../system/stored-file.ts';
import { exists } from '../../system/write-file.ts';
import { DUMP, type Dump, type DumpListing } from './status.ts';
import type { Context } from './tools.ts';

export const MANIFEST = 'manifest.json';
export const MANIFEST_FILE = storedFile({ version: 1, schema: DUMP, ifUnreadable: 'ignore', layout: 'indented' });
export const ROLES = 'roles.sql';
export const PARTIAL = /^\d{8}T\d{6}Z\.partial$/;
const COMPLETE = /^\d{8}T\d{6}Z$/;

export function directoryOf(context: Context): string {
  const { path } = context.settings();
  if (path === undefined) throw new Refusal(DUMP_ERRORS.notConfigured());
  return join(path, context.scope.replaceAll(/[^\w.-]|^\./g, '_'));
}

export function unusable(context: Context, detail: string): Refusal {
  return new Refusal(DUMP_ERRORS.directoryUnusable({ dir: directoryOf(context), member: context.name, detail }));
}

/** A directory without a valid manifest is not listed, and is never deleted. */
export async function listDumps(context: Context): Promise<DumpListing> {
  const directory = directoryOf(context);
  const dumps: Dump[] = [];
  try {
    for (const id of (await exists(directory)) ? (await readdir(directory)).toSorted() : []) {
      const dump =
        COMPLETE.test(id) && (await MANIFEST_FILE.read(join(directory, id, MANIFEST)).catch(() => undefined));
      if (dump && dump.id === id) dumps.push(dump);
    }
  } catch (error) {
    throw unusable(context, reasonOf(error));
  }
  return { directory, dumps };
}
