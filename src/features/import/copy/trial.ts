// Restores the whole schema without rows, and refreshes its views, so that an object does not fail after hours of copying.
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import type { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import { Refusal } from '../../../system/refusal.ts';
import { programFailure } from '../../../system/run-program.ts';
import type { Query } from '../../feature.ts';
import { runAttached } from '../../repository/pgbackrest/run.ts';
import { excludableFor, type Obstacle, obstaclesText, takenAlong } from '../source/exclusions.ts';
import { atSource } from '../source/session.ts';
import { type ArchiveEntry, restoreOptions } from '../staging/archive.ts';
import { asOwner } from '../staging/staging.ts';
import { asSuperuser, conninfoOf } from '../target.ts';
import { createTables, fetchSchema, removeArchive, setPrivileges } from './schema.ts';
import type { Copy } from './tables.ts';
import { NOT_POPULATED, refreshViews } from './views.ts';

/** The first error of each archive entry, by its id. */
type Failures = Map<string, string>;

const REFRESH_MS = 5_000;
/** Missing objects, rights and features. A syntax error is not among them, because a statement may be built from rows. */
const FAILS_WITH_ANY_ROWS = /^(42(?!601)|3F|0A|58)/;
/** A minor release can add such options, as 15.20 did with pg_attver. An earlier pg_dump copies them, even from an older major version. */
const INTERNAL_OPTION = /^unrecognized parameter "(pg_\w+)"/;

/** Returns warnings. Throws Refusal with all objects that fail. The caller must replace the database afterwards. */
export async function trySchema(copy: Copy): Promise<readonly string[]> {
  copy.progress({ phase: 'trying the schema without rows' });
  await asSuperuser(copy, (query) => query(`ALTER ROLE ${copy.loader.name} SET synchronous_commit = off`));
  const uncreated = await tryObjects(copy);
  const [option] = uncreated.flatMap(({ reason }) => INTERNAL_OPTION.exec(reason)?.[1] ?? []);
  if (option !== undefined) throw new Refusal(IMPORT_ERRORS.outdatedRelease({ option }));
  const views = await tryViews(copy);
  // If nothing else has failed, the unpopulated view that it reads is unpopulated at the source too.
  const isSure = ({ code = '' }: SqlFailure): boolean =>
    FAILS_WITH_ANY_ROWS.test(code) || views.every(({ error }) => error.code === NOT_POPULATED);
  const obstacles = [
    ...uncreated,
    ...views.flatMap(({ name, error }) =>
      isSure(error) ? { name: `materialized view ${name}`, reason: error.message } : [],
    ),
  ];
  if (obstacles.length > 0) throw new Refusal(IMPORT_ERRORS.objectsFail({ objects: obstaclesText(obstacles) }));
  await setPrivileges(copy);
  return views.map(
    ({ name, error }) => `The materialized view ${name} could not be tried without rows: ${error.message}.`,
  );
}

async function tryObjects(copy: Copy): Promise<readonly Obstacle[]> {
  const failures: Failures = new Map();
  try {
    const schema = await fetchSchema(copy);
    await createTables(copy, schema, (args) => restorePastErrors(copy, args, failures));
    await restorePastErrors(copy, ['--section=post-data', ...schema.args], failures);
    const failed = schema.entries.filter(({ id }) => failures.has(id));
    return failed.length === 0
      ? []
      : await atSource(copy, copy.request, (source) => obstaclesOf(source, failed, failures));
  } finally {
    await removeArchive(copy);
  }
}

/** Adds to `failures`. Only with --verbose does pg_restore say which entry an error belongs to. */
async function restorePastErrors(copy: Copy, args: readonly string[], failures: Failures): Promise<void> {
  const { loader, runAs, deadline } = copy;
  const log = { rest: '', entry: '', hasEnded: false, isBroken: false };
  const onStderr = (chunk: string): void => {
    const lines = (log.rest + chunk).split('\n');
    log.rest = lines.pop() ?? '';
    for (const line of lines) {
      log.entry = /^pg_restore: from TOC entry (\d+);/.exec(line)?.[1] ?? log.entry;
      log.hasEnded ||= line.startsWith('pg_restore: warning: errors ignored on restore');
      if (!line.startsWith('pg_restore: error:')) continue;
      // A lost connection has no severity, and is no fault of the object.
      const reason = /could not execute query: [^:]+: {2}(.*)/.exec(line)?.[1];
      if (reason === undefined || log.entry === '') log.isBroken = true;
      else if (!failures.has(log.entry)) failures.set(log.entry, reason);
    }
  };
  const result = await runAttached({
    program: copy.program('pg_restore'),
    args: [`--dbname=${conninfoOf(loader.place)}`, '--no-password', '--verbose', ...restoreOptions(loader), ...args],
    env: { LC_ALL: 'C', PGPASSWORD: loader.place.login.password?.reveal() },
    runAs,
    deadline,
    onStderr,
  });
  if (result.kind !== 'exited' || (result.code !== 0 && (log.isBroken || !log.hasEnded)))
    throw new Error(programFailure('trying the schema', result));
}

/** Names the objects that must be excluded, without those that would go with them. */
async function obstaclesOf(
  source: Query,
  failed: readonly ArchiveEntry[],
  failures: Failures,
): Promise<readonly Obstacle[]> {
  const objects = await excludableFor(
    source,
    failed.map(({ object }) => object),
  );
  const along = await takenAlong(
    source,
    [...objects.values()].map(({ id }) => id),
  );
  const covered = new Set(along.flatMap(({ id, origin }) => (id === origin ? [] : id)));
  const named = failed.flatMap(({ id, object }) => {
    const found = objects.get(object);
    if (found === undefined || covered.has(found.id)) return [];
    covered.add(found.id);
    return { name: found.name, reason: failures.get(id) ?? '' };
  });
  // An addition, such as a comment, normally fails only because its object has.
  return named.length > 0 ? named : failed.map(({ id, text }) => ({ name: text, reason: failures.get(id) ?? '' }));
}

function tryViews(copy: Copy): Promise<readonly { readonly name: string; readonly error: SqlFailure }[]> {
  return asOwner(copy, copy.loader, async (here) => {
    const failed: { name: string; error: SqlFailure }[] = [];
    const created = await here('select name from unnest($1::text[]) name where to_regclass(name) is not null', [
      copy.survey.populatedViews,
    ]);
    await here(`SET statement_timeout = ${REFRESH_MS}`);
    await refreshViews(
      here,
      created.map(({ name }) => String(name)),
      (name, error) => void failed.push({ name, error }),
    );
    return failed;
  });
}
