// Selects what the database's owner loads from an archive: all but what exists already, and what only a superuser could create.
import { identifier } from '../../../core/model/sql-quote.ts';
import { AUTH_USER } from '../../routing/pgbouncer/auth-sql.ts';
import { type Archive, type Entries, except, withDependents } from '../load/archive.ts';
import type { Load } from '../load/run.ts';
import { clientOf, type LoadTarget } from '../target.ts';
import { asOwner, type Loader } from './staging.ts';

export interface Selection extends Load {
  /** What is left out without having been asked for. */
  readonly omitted: readonly string[];
}

/** The types of objects that are left out, as a pattern. */
export const OMITTED_TYPES =
  'EVENT TRIGGER|FOREIGN DATA WRAPPER|SERVER|USER MAPPING|FOREIGN TABLE|PUBLICATION|SUBSCRIPTION';
const OMITTED = new RegExp(`^(${OMITTED_TYPES}) `);

export function restoreOptions({ owner }: Loader): readonly string[] {
  return ['--no-owner', '--no-acl', '--no-tablespaces', '--no-security-labels', `--role=${owner}`];
}

export function omittedEntries(entries: Entries): Entries {
  return entries.filter(({ text }) => OMITTED.test(text));
}

/** Of the objects that depend on an omitted one, only views and comments are left out too. Any other makes the load fail. */
export async function selectEntries(
  target: LoadTarget,
  { path, entries }: Archive,
  loader: Loader,
  jobs: number,
): Promise<Selection> {
  const omitted = withDependents(entries, omittedEntries(entries), ({ text }) => /^(VIEW|COMMENT) /.test(text));
  const excluded = [AUTH_USER, ...(entries.some(({ text }) => text.trim() === 'EXTENSION - pg_cron') ? ['cron'] : [])];
  const existing = await asOwner(target, loader, (query) =>
    query("select nspname, pg_has_role(nspowner, 'usage') as owned from pg_namespace"),
  );
  const foreign = existing.flatMap(({ nspname, owned }) => (owned === true ? [] : String(nspname)));
  // With --exclude-schema, pg_restore would skip each comment whose object is not loaded in the same run.
  const skipped = [
    'EXTENSION ',
    'COMMENT - EXTENSION ',
    ...[...excluded, ...existing.map(({ nspname }) => String(nspname))].map((name) => `SCHEMA - ${name} `),
    ...[...excluded, ...foreign].flatMap((name) => [name, identifier(name)]).map((name) => `COMMENT - SCHEMA ${name} `),
    ...excluded.flatMap((name) => [`TABLE DATA ${name} `, `SEQUENCE SET ${name} `]),
  ];
  return {
    target,
    path,
    jobs,
    entries: except(entries, omitted).filter(
      ({ text, schema }) => !excluded.includes(schema) && !skipped.some((start) => text.startsWith(start)),
    ),
    database: loader.name,
    client: clientOf(loader.place),
    options: restoreOptions(loader),
    role: loader.owner,
    omitted: omitted
      .filter(({ text }) => !/^(COMMENT|USER MAPPING|PUBLICATION TABLES?) /.test(text))
      .map(({ text }) => text.replaceAll(/ -(?= )| \S*$/g, '')),
  };
}
