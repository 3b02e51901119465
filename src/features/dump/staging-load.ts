// Loads an archive as the owner of a staging copy, who cannot create all that a superuser could.
import { identifier, literal } from '../../core/model/sql-quote.ts';
import type { Query } from '../feature.ts';
import { isForUsers } from '../import/adapt/settings.ts';
import { type ArchiveEntry, type Entries, except } from '../import/load/archive.ts';
import { EntryFailure, type Load } from '../import/load/run.ts';
import { runEntries } from '../import/load/statements.ts';
import { OMITTED_EXTENSION } from '../import/source/providers.ts';
import { omittedEntries, selectEntries } from '../import/staging/selection.ts';
import type { Loader } from '../import/staging/staging.ts';
import { asSuperuser, clientOf } from '../import/target.ts';
import type { Job } from './as-dumped.ts';
import { assertIndependent, takenAlong } from './exclusions/choose.ts';
import { JOBS, loadArchive, type Loaded } from './load.ts';
import { stagingSettings } from './settings.ts';

export interface LoadedPart extends Loaded {
  readonly omitted: readonly string[];
}

/** The clauses of a function end where its body starts. */
const CLAUSES = /^CREATE (?:FUNCTION|PROCEDURE) [^]*?\n(?= {4}(?:AS |BEGIN ATOMIC|RETURN ))/;
const CUSTOM_SETTING = /^ {4}SET "([\w$]+(?:\.[\w$]+)+)" TO '((?:[^']|'')*)'\n/gm;
const OWNER = /\n+ALTER (?:FUNCTION|PROCEDURE) .* OWNER TO .*;$/;
/** $2 is the name with the argument types, as the archive has it. Its prefixes let the search use an index. */
const ROUTINE = `select p.oid::regprocedure::text as name from pg_proc p join pg_namespace n on n.oid = pronamespace
  where nspname = $1 and proname = any(array(select left($2, length)::name from generate_series(1, 63) length))
    and $2 = format('%s(%s)', proname, oidvectortypes(proargtypes))`;

/** Views of something that is left out go too. Any other object that needs it stops the restore before the load. */
export async function loadSelection({ target, dump, source }: Job, loader: Loader): Promise<LoadedPart> {
  const { path, entries, settings, server } = dump;
  const absent = [
    ...omittedEntries(entries),
    ...entries.filter(({ type, name }) => type === 'EXTENSION' && OMITTED_EXTENSION.test(name)),
  ];
  const casts = superuserCasts(entries);
  const gone = takenAlong(entries, [...absent, ...casts]);
  const along = except(gone, absent);
  const selection = await selectEntries(target, { path, entries: except(entries, along) }, loader, JOBS);
  assertIndependent(entries, selection.entries, gone);
  const client = clientOf(loader.place, settings.monetary ?? (source.stored && server.monetary));
  const substitute = { concerns: (entry: ArchiveEntry) => customSettings(entry).length > 0, run: loadRoutines };
  const load = { ...selection, client, substitute };
  const loaded = await loadArchive(load, dump, stagingSettings(settings, server.searchPath));
  const views = along.filter(({ type }) => type.endsWith('VIEW'));
  const names = [
    ...casts.map(({ name }) => name),
    ...views.map(({ type, schema, name }) => `${type} ${schema} ${name}`),
  ];
  return { ...loaded, omitted: [...selection.omitted, ...names] };
}

/** A user needs to own one of the two types, and cannot declare them binary compatible. Such a cast would affect superusers' queries too. */
function superuserCasts(entries: Entries): Entries {
  const types = new Set(entries.flatMap(({ id, type }) => (/^(TYPE|DOMAIN|TABLE|.*VIEW)$/.test(type) ? id : [])));
  return entries.filter(
    ({ type, needs, sql }) =>
      type === 'CAST' && (!needs.some((id) => types.has(id)) || sql.includes(') WITHOUT FUNCTION')),
  );
}

function customSettings({ sql }: ArchiveEntry): readonly { readonly name: string; readonly value: string }[] {
  return [...(CLAUSES.exec(sql)?.[0] ?? '').matchAll(CUSTOM_SETTING)].map(([, name = '', value = '']) => ({
    name,
    value: value.replaceAll("''", "'"),
  }));
}

/**
 * Only a superuser may give a function a setting that no module has declared. So the owner creates the function without it, and the
 * superuser adds it, if any user could set it in a session.
 */
async function loadRoutines(load: Load, entries: Entries): Promise<void> {
  const bare = entries.map((entry) => ({
    ...entry,
    sql: entry.sql.replace(CLAUSES, (clauses) => clauses.replaceAll(CUSTOM_SETTING, '')).replace(OWNER, ''),
  }));
  await runEntries(load, bare);
  const complete = async (query: Query): Promise<void> => {
    await query('SET synchronous_commit = local');
    const allowed = new Set<string>();
    for (const entry of entries) {
      const [routine] = await query(ROUTINE, [entry.schema, entry.name]);
      if (routine === undefined) throw new EntryFailure(entry, `the function ${entry.name} was not created`);
      for (const { name, value } of customSettings(entry)) {
        if (!allowed.has(name) && !(await isForUsers(query, name.toLowerCase())))
          throw new EntryFailure(entry, `only a superuser may give the function ${entry.name} the setting ${name}`);
        allowed.add(name);
        await query(`ALTER ROUTINE ${String(routine['name'])} SET ${identifier(name)} TO ${literal(value)}`);
      }
    }
  };
  await asSuperuser(load.target, complete, load.database);
}
