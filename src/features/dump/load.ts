// Loads a dump with the steps of an import. An import asks its source about settings, functions and views; here, the dump must say.
import { storeSettings, readSessionSettings } from '../import/adapt/settings.ts';
import { type Archive, except, LARGE_OBJECTS, readArchive } from '../import/load/archive.ts';
import { inLevels } from '../import/load/named-objects.ts';
import type { FixedPath, Guess } from '../import/load/path-guesses.ts';
import { lastingNotes } from '../import/load/path-notes.ts';
import { type Load, restoreInParallel, restoreLargeObjects } from '../import/load/run.ts';
import {
  fixPaths,
  readFixedPaths,
  readGuesses,
  readLoadPaths,
  resetStatement,
  RESTRICTS_REFRESH_SINCE,
} from '../import/load/search-path.ts';
import { completeTables, createTables } from '../import/load/steps.ts';
import type { Unfinished } from '../import/load/unfinished.ts';
import { refreshViews } from '../import/load/views.ts';
import { asSuperuser, inParallel, type LoadTarget } from '../import/target.ts';
import type { Query } from '../feature.ts';
import { selectRow } from '../query.ts';
import { filterDoubts, guessDoubts } from './doubts.ts';
import { dropChecks } from './exclusions/checks.ts';
import { type Exclusions, exclusionsOf } from './exclusions/choose.ts';
import { usageError } from './request.ts';
import { viewsIn } from './script.ts';
import { type CarriedSettings, type DumpedSettings, dumpedSettings, functionPath } from './settings.ts';
import type { Source } from './source.ts';

/** A plain script has no entries. */
export interface OpenDump extends Archive {
  readonly settings: DumpedSettings;
  /** `entries` lacks what is excluded. */
  readonly exclusions: Exclusions;
  /** This server's defaults, and its major version. */
  readonly server: { readonly searchPath: string; readonly monetary: string; readonly version: number };
}

export interface Outcome {
  readonly notes: readonly string[];
  readonly unfinished: readonly Unfinished[];
  /** Why some values may differ from the original's. */
  readonly doubts?: readonly string[] | undefined;
}

export interface Loaded extends Outcome {
  /** The materialized views that are still to be filled. */
  readonly views: readonly string[];
}

export interface Restored extends Outcome {
  readonly table?: string;
  readonly rows: number;
}

export const JOBS = 2;
const READS_LARGE_OBJECT = /\b(lo_get|lo_open|pg_largeobject)/i;

export async function openDump(
  target: LoadTarget,
  { format, path, stored }: Pick<Source, 'format' | 'path'> & { readonly stored?: { readonly roles: string } },
  excluded: readonly string[] = [],
): Promise<OpenDump> {
  if (format !== 'custom' && excluded.length > 0)
    throw usageError('--exclude-object needs a dump in the custom format; remove the object from the SQL file instead');
  const all = format === 'custom' ? (await readArchive(target, path)).entries : [];
  const exclusions = exclusionsOf(all, excluded);
  // What the superuser or its database has set for itself says nothing about other sessions.
  const session = (await readSessionSettings(target, target.place)).filter(
    ({ source }) => !/user|database/.test(source),
  );
  const valueOf = (wanted: string): string | undefined => session.find(({ name }) => name === wanted)?.value;
  const { version } = await asSuperuser(target, (query) =>
    selectRow<{ version: number }>(query, "select current_setting('server_version_num')::int / 10000 as version"),
  );
  const server = {
    searchPath: valueOf('search_path') ?? '"$user", public',
    monetary: valueOf('lc_monetary') ?? 'C',
    version,
  };
  const settings = dumpedSettings(all, stored?.roles ?? '', server.searchPath);
  return { path, entries: except(all, exclusions.entries), exclusions, server, settings };
}

/** Creates all that comes before the rows. Returns the functions that got a search path, which are all that could need one. */
export async function prepareForRows(
  load: Load,
  { settings, entries, exclusions }: OpenDump,
): Promise<readonly FixedPath[]> {
  const { target, database } = load;
  let fixed: readonly FixedPath[] = [];
  await createTables(load, {
    concerns: ({ type }) => type === 'FUNCTION' || type === 'EXTENSION',
    async run() {
      // A function may need more schemas in its path once its helpers exist.
      await fixPaths(target, database, fixed, resetStatement);
      fixed = await asSuperuser(target, (query) => readLoadPaths(query, functionPath(settings), entries), database);
      await fixPaths(target, database, fixed);
    },
  });
  await dropChecks(load, exclusions.checks);
  return fixed;
}

/** Large objects load beside the tables, or before them if a check or a generated column may read one. */
function loadRows(load: Load): Promise<void> {
  const { target, entries } = load;
  const rows = entries.filter((entry) => entry.section === 'data' && entry !== LARGE_OBJECTS);
  const loadTables = async (own: Load): Promise<void> => {
    for (const part of inLevels(entries, rows)) await restoreInParallel(own, part);
  };
  const items = entries.includes(LARGE_OBJECTS) ? [restoreLargeObjects, loadTables] : [loadTables];
  const areRead = entries.some(
    ({ type, sql }) => /^(TABLE|DOMAIN|FUNCTION)$/.test(type) && READS_LARGE_OBJECT.test(sql),
  );
  return inParallel(target, { items, jobs: areRead ? 1 : items.length }, async (worker, queue) => {
    for (const work of queue) await work({ ...load, target: worker });
  });
}

/** In the end, only those functions have a fixed search path that an import would give one. */
export async function loadArchive(load: Load, dump: OpenDump, settings: CarriedSettings): Promise<Loaded> {
  const { target, database, entries } = load;
  const loading = await prepareForRows(load, dump);
  const refused = await storeSettings(target, database, settings.carried);
  await loadRows(load);
  let paths: SettledPaths = { lasting: [], guesses: [] };
  const unfinished = await completeTables(load, async () => {
    paths = await settlePaths(load, dump, loading);
  });
  const views = entries.flatMap(({ type, sql }) => (type === 'MATERIALIZED VIEW DATA' ? viewsIn(sql) : []));
  const doubts = await asSuperuser(target, (query) => guessDoubts(query, paths.guesses), database);
  return { views, unfinished, doubts, notes: [...lastingNotes(paths.lasting), ...settings.notes, ...refused] };
}

interface SettledPaths {
  readonly lasting: readonly FixedPath[];
  readonly guesses: readonly Guess[];
}

/** Replaces the paths that the load needed with those that stay. */
async function settlePaths(
  { target, database }: Load,
  { settings, server }: OpenDump,
  loading: readonly FixedPath[],
): Promise<SettledPaths> {
  const path = functionPath(settings);
  const refreshes = server.version >= RESTRICTS_REFRESH_SINCE;
  await fixPaths(target, database, loading, resetStatement);
  const lasting = await asSuperuser(target, (query) => readFixedPaths(query, path, { refreshes }), database);
  const guesses = await asSuperuser(target, (query) => readGuesses(query, path, { loading, lasting }), database);
  await fixPaths(target, database, lasting);
  return { lasting, guesses };
}

/** Run it once the views have their final owners, and those have their rights. */
export async function fillViews(here: Query, { settings }: OpenDump, loaded: Loaded): Promise<Outcome> {
  const path = settings.searchPath.join(', ');
  const unfilled = await refreshViews(here, loaded.views, path);
  const doubts = [...(loaded.doubts ?? []), ...(await filterDoubts(here, path))];
  return { unfinished: [...loaded.unfinished, ...unfilled], notes: loaded.notes, doubts };
}
