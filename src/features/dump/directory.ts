// The dumps of one cluster: PATH/SCOPE/ID, each with manifest.json, roles.sql and one file per database.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { recordFromJson } from '../../core/layout/fields.ts';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { reasonOf } from '../../postgres/access/base/job-failure.ts';
import { Refusal } from '../../system/refusal.ts';
import { exists } from '../../system/write-file.ts';
import type { Dump, DumpListing } from './status.ts';
import type { Context } from './tools.ts';

export const MANIFEST = 'manifest.json';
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
      const text = COMPLETE.test(id) ? await readFile(join(directory, id, MANIFEST), 'utf8').catch(() => '') : '';
      const { version, ...dump } = recordFromJson(text) ?? {};
      if (version === 1 && dump['id'] === id && Array.isArray(dump['databases'])) dumps.push(dump as unknown as Dump);
    }
  } catch (error) {
    throw unusable(context, reasonOf(error));
  }
  return { directory, dumps };
}
