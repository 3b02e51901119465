// Ends an import: an abort before the finish, or the cleanup after it. Both can be repeated.
import { namesText } from '../../core/basics/first-few.ts';
import { IMPORT_ERRORS } from '../../errors/features/import.ts';
import { atMost } from '../../system/deadline.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Query } from '../feature.ts';
import type { ImportResult, StepRequest } from './api.ts';
import { lateWrites } from './follow/late-writes.ts';
import { allowWrites, lockSource } from './follow/source-writes.ts';
import { awaitIdleSlot, isDetached, removalSql } from './follow/subscribe.ts';
import { ifAny } from './lists.ts';
import { deleteRecord, type ImportRecord, inPhase, saveRecord, withRecord } from './record.ts';
import { atSource } from './source/session.ts';
import { tidyAfterRename } from './staging/rename.ts';
import { dropStaging } from './staging/staging.ts';
import { asSuperuser, type Primary, type SqlWork } from './target.ts';

/** The cleanup decodes all WAL since the finish. */
const SOURCE_MS = 3_600_000;

async function visitSource<T>({ deadline }: Primary, { request }: ImportRecord, work: SqlWork<T>): Promise<T> {
  try {
    return await atSource({ deadline: atMost(deadline, SOURCE_MS) }, request, work);
  } catch (error) {
    const codes = [IMPORT_ERRORS.unreachable.code, IMPORT_ERRORS.loginRefused.code, IMPORT_ERRORS.pooled.code];
    if (!(error instanceof Refusal && codes.includes(error.problem.code))) throw error;
    throw new Refusal({
      ...error.problem,
      hint: 'try again when the source accepts the login; if it never will, use --without-source with --abort or --cleanup',
    });
  }
}

/** Returns notes. Dropping the marker table of a version 1 record stops the subscribers of a publication FOR ALL TABLES. */
async function removeFromSource(primary: Primary, source: Query, name: string): Promise<readonly string[]> {
  const others = await source('select pubname from pg_publication, pg_namespace where puballtables and nspname = $1', [
    name,
  ]);
  await awaitIdleSlot(primary, source, name);
  for (const statement of removalSql(name)) await source(statement);
  return ifAny(
    others.map(({ pubname }) => String(pubname)),
    (names) =>
      `The import's table was part of these publications: ${names}. If a subscriber has stopped, run this there, and drop the schema once it has caught up: CREATE SCHEMA ${name}; CREATE TABLE ${name}.marker (id int PRIMARY KEY, serial bigint);`,
  );
}

function byHandNote(statements: readonly string[]): string {
  return `Unless the source is gone or another cluster follows it, the slot will fill its disk. Run these there one by one: ${['SET default_transaction_read_only = off', ...statements].join('; ')};`;
}

/** Removes an unfinished import, and returns notes. Only one that follows has changed the source. */
export async function discardImport(primary: Primary, record: ImportRecord): Promise<readonly string[]> {
  const { name, request, undoReadOnly } = record;
  await saveRecord(primary, { ...record, phase: 'aborting' });
  if (undoReadOnly !== undefined)
    await visitSource(primary, record, async (source) => {
      await lockSource(source);
      await allowWrites(primary, source, record);
    });
  await dropStaging(primary, record);
  const notes =
    request.follow === true
      ? await visitSource(primary, record, (source) => removeFromSource(primary, source, name))
      : [];
  await deleteRecord(primary, record);
  return notes;
}

export function abortImport(
  primary: Primary,
  { database, without_source: skipsSource }: StepRequest,
): Promise<ImportResult> {
  return withRecord(primary, database, async (found) => {
    const record = inPhase(found, database, 'copying', 'following', 'finishing', 'aborting');
    const { name, request, undoReadOnly } = record;
    const notes: string[] = [];
    if (await asSuperuser(primary, (query) => isDetached(query, record)))
      notes.push('This cluster is a restored copy, so the source was left alone.');
    if ((skipsSource === true || notes.length > 0) && request.follow === true)
      notes.push(byHandNote([undoReadOnly ?? [], removalSql(name)].flat()));
    else if (record.phase === 'copying' && request.follow === true)
      // In a cluster that was restored to a time during the copy, only this shows that the original is still copying.
      await visitSource(primary, record, (source) => awaitIdleSlot(primary, source, `${name}_copy`));
    const localPart = { ...record, request: { database, url: request.url }, undoReadOnly: undefined };
    notes.push(...(await discardImport(primary, notes.length === 0 ? record : localPart)));
    return { database, outcome: 'aborted', notes };
  });
}

/** The source stays read-only, and closed to the application. */
export function cleanUpImport(primary: Primary, step: StepRequest): Promise<ImportResult> {
  const { database } = step;
  return withRecord(primary, database, async (found) => {
    const record = inPhase(found, database, 'finished');
    const notes = [...(await tidyAfterRename(primary, record))];
    const clean = async (source: Query): Promise<string> => {
      const changes = namesText(await lateWrites(source, record));
      if (changes !== '' && step.discard_late_writes !== true) throw new Refusal(IMPORT_ERRORS.lateWrites({ changes }));
      notes.push(...(await removeFromSource(primary, source, record.name)));
      return changes === ''
        ? 'No imported table was written at the source after the finish.'
        : `Not imported: ${changes}.`;
    };
    if (record.request.follow === true)
      notes.push(
        step.without_source === true ? byHandNote(removalSql(record.name)) : await visitSource(primary, record, clean),
      );
    await deleteRecord(primary, record);
    return { database, outcome: 'cleaned', notes };
  });
}
