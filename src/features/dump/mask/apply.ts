// Runs the user's SQL in a sealed copy, and removes what PostgreSQL has derived from the original values.
import { DUMP_ERRORS } from '../../../errors/features/dump.ts';
import type { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import { atMost, poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Query } from '../../feature.ts';
import { pathLiterals } from '../../import/adapt/settings-plan.ts';
import { extensionOf } from '../../import/source/survey.ts';
import { asSuperuser, isStatementFailure, type SqlWork } from '../../import/target.ts';
import type { Job } from '../as-dumped.ts';
import type { Loaded } from '../load.ts';
import { SESSION } from '../replace-role.ts';
import { disconnectCopy } from './disconnect.ts';
import { withoutLargeObjects } from './large-objects.ts';
import { unsealCopy } from './seal.ts';
import { type Mask, statementsOf } from './statements.ts';

export interface MaskOwner {
  /** Undefined for the superuser. */
  readonly name: string | undefined;
  /** Opens a session in the copy with that role's rights, in which triggers and foreign keys work. */
  readonly session: (work: SqlWork<void>) => Promise<void>;
}

/** Of the usual errors whose text is withheld. */
const MEANINGS: Readonly<Record<string, string>> = {
  '23502': 'a column must not be null',
  '23503': 'a foreign key is violated',
  '23505': 'a value is not unique',
  '23514': 'a check constraint is violated',
  '42501': 'a privilege is missing, or row security would hide rows',
  '42703': 'a column does not exist',
  '42P01': 'a table does not exist',
};

const AUTOVACUUM_MS = 60_000;
const AUTOVACUUM_POLL_MS = 100;

/** Those of $1 that the mask has kept, in their order, and any other that has rows. */
const VIEWS = `select c.oid::regclass::text as name from pg_class c
    left join unnest($1::text[]) with ordinality wanted(name, position) on to_regclass(wanted.name) = c.oid
  where relkind = 'm' and (position is not null or relispopulated and ${extensionOf('c')} is null) order by position, c.oid`;
const END_AUTOVACUUM = `select pg_terminate_backend(pid) from pg_stat_activity
  where datname = current_database() and backend_type = 'autovacuum worker' and backend_start <= $1`;

/** Returns `loaded` with all materialized views that must be filled now. The caller analyzes the tables. */
export async function maskCopy<T extends Loaded>(job: Job, mask: Mask, owner: MaskOwner, loaded: T): Promise<T> {
  const { target, scratch } = job;
  const lacking = await asSuperuser(target, (query) => disconnectCopy(query, scratch), scratch);
  const run = (): Promise<void> => owner.session((query) => runMask(query, mask, job.dump.settings.searchPath));
  const removed = await (job.request.keep_large_objects === true
    ? run().then(() => [])
    : withoutLargeObjects(job, run));
  const forget = async (query: Query): Promise<readonly string[]> => {
    await query(`${SESSION}; SET search_path = pg_catalog`);
    const views = (await query(VIEWS, [loaded.views])).map(({ name }) => String(name));
    for (const name of views) await query(`REFRESH MATERIALIZED VIEW ${name} WITH NO DATA`);
    await dropStatistics(query, job);
    return views;
  };
  const views = await asSuperuser(target, forget, scratch);
  await unsealCopy(target, scratch, owner.name);
  return { ...loaded, views, notes: [...loaded.notes, ...lacking, ...removed, `the copy is masked with ${mask.file}`] };
}

/** Our sessions have row_security off, so a policy fails a statement instead of hiding rows from it. */
async function runMask(query: Query, mask: Mask, searchPath: readonly string[]): Promise<void> {
  const statements = statementsOf(mask);
  await query(`SET lock_timeout = 0; SET search_path TO ${pathLiterals(searchPath.join(', '))}`);
  // A transaction that the file has left open would be rolled back.
  const commit = { line: statements.at(-1)?.line ?? 1, sql: 'COMMIT' };
  for (const { line, sql } of [...statements, commit])
    await query(sql).catch((error: unknown) => {
      if (!isStatementFailure(error)) throw error;
      throw new Refusal(DUMP_ERRORS.maskFailed({ file: mask.file, line, detail: withoutValues(error) }));
    });
}

/** The dashboard's viewers can read the result. Even a syntax error can quote a row's value, as that of to_tsquery(name) does. */
function withoutValues({ code = '', message, hint, isInText }: SqlFailure): string {
  if (isInText) return hint === undefined ? message : `${message} (${hint})`;
  const meaning = MEANINGS[code] === undefined ? '' : ` (${MEANINGS[code]})`;
  return `SQLSTATE ${code}${meaning}; its message may quote a value, so it is only in PostgreSQL's log`;
}

/** Autovacuum samples the tables during the load. ANALYZE would keep that sample for a table that is empty now. */
async function dropStatistics(query: Query, { target, dump }: Job): Promise<void> {
  const [now] = await query('select now()::text as time');
  const hasEnded = async (): Promise<true | undefined> =>
    (await query(END_AUTOVACUUM, [now?.['time']])).length === 0 || undefined;
  if ((await poll(hasEnded, AUTOVACUUM_POLL_MS, atMost(target.deadline, AUTOVACUUM_MS))) === undefined)
    throw new Error('an autovacuum worker that may have read unmasked rows did not end');
  await query("DELETE FROM pg_statistic WHERE starelid >= 16384 OR starelid = 'pg_largeobject'::regclass");
  // Before PostgreSQL 15, each statistics object must have its row.
  const expressions = dump.server.version === 14 ? ', stxdexpr = NULL' : '';
  await query(
    dump.server.version >= 15
      ? 'DELETE FROM pg_statistic_ext_data'
      : `UPDATE pg_statistic_ext_data SET stxdndistinct = NULL, stxddependencies = NULL, stxdmcv = NULL${expressions}`,
  );
}
