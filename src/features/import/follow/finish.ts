// Moves the writes from the source to this cluster. The rename decides: before it, a failure returns the source to service.
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { SqlFailure } from '../../../postgres/sql/sql-connection.ts';
import { atMost, deadlineIn, poll, remainingMs, within } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Query } from '../../feature.ts';
import { errorText } from '../../query.ts';
import type { ImportResult, StepRequest } from '../api.ts';
import { compareTables, inSnapshot } from '../copy/compare.ts';
import { deleteRows } from '../copy/first-copy.ts';
import { awaitStandby, completeData, forceRowSecurity } from '../copy/last-steps.ts';
import { supervised } from '../copy/supervise.ts';
import { type Copy, copyRows, holdSnapshot } from '../copy/tables.ts';
import { namesText } from '../lists.ts';
import {
  deleteRecord,
  type ImportRecord,
  inPhase,
  saveRecord,
  withRecord,
  writeRecord,
  wrongPhase,
} from '../record.ts';
import { atSource } from '../source/session.ts';
import { assertSameSchema } from '../source/signature.ts';
import { surveySource } from '../source/survey.ts';
import { readDestination } from '../staging/destination.ts';
import { renameStaging, tidyAfterRename } from '../staging/rename.ts';
import { asOwner, openLoader } from '../staging/staging.ts';
import { importProblem } from '../start.ts';
import { asSuperuser, forCleanUp, type Target } from '../target.ts';
import { currentStream, needsComparison } from './continuity.ts';
import { catchUp, compareLive } from './marker.ts';
import {
  assertWritesCanStop,
  changeDefault,
  changesAfter,
  isReadOnly,
  lockSource,
  readOnlyStatements,
} from './source-writes.ts';
import { awaitIdleSlot, isDetached } from './subscribe.ts';

type Verified = Pick<ImportResult, 'compared'> & Pick<ImportRecord, 'comparedOn'>;

const LAST_MARKER_MS = 20_000;
const SURVEY_MS = 300_000;
const PEEK_MS = 1_000;
const QUERY_CANCELED = '57014';

/** Checks that the import can go on, and undoes the local steps of an interrupted finish. */
async function resume(target: Target, record: ImportRecord): Promise<Copy> {
  const { request, database } = record;
  target.progress({ phase: 'checking the source' });
  if (await asSuperuser(target, (query) => isDetached(query, record)))
    throw wrongPhase(database, 'belongs to the cluster that this one was restored from');
  const survey = await atSource({ deadline: atMost(target.deadline, SURVEY_MS) }, request, async (source) => {
    await assertSameSchema(source, record.signature);
    return surveySource(source, request);
  });
  const copy = { ...target, request, survey, loader: await openLoader(target, record) };
  await followAgain(copy);
  return copy;
}

async function followAgain(copy: Copy): Promise<void> {
  const { name } = copy.loader;
  await asSuperuser(copy, (query) => query(`ALTER SUBSCRIPTION ${name} ENABLE`), name);
  await asOwner(copy, copy.loader, (here) => forceRowSecurity(here, copy.survey, false));
}

/** Catches up first, which shows that the worker still has its connection. */
async function liveStream(copy: Copy, source: Query, limitMs?: number): Promise<ImportRecord['comparedOn']> {
  await catchUp(copy, source, limitMs);
  return asSuperuser(copy, (query) => currentStream(query, copy.loader.name));
}

/** A difference stays on record, so that the finish compares again. */
async function compareAndRecord(copy: Copy, record: ImportRecord): Promise<Verified> {
  const comparedOn = await atSource(copy, copy.request, (source) => liveStream(copy, source));
  await saveRecord(copy, { ...record, comparedOn: undefined });
  const { summary } = await compareLive(copy);
  await saveRecord(copy, { ...record, comparedOn });
  return { compared: summary, comparedOn };
}

export function compareImport(target: Target, { database }: StepRequest): Promise<ImportResult> {
  return withRecord(target, database, async (found) => {
    const record = inPhase(found, database, 'following');
    const { compared } = await supervised(await resume(target, record), (copy) => compareAndRecord(copy, record));
    return { database, outcome: 'compared', compared, notes: [] };
  });
}

/** Finishes the import. It can be repeated after an interruption at any point. */
export function finishImport(target: Target, { database }: StepRequest): Promise<ImportResult> {
  const { clock } = target.deadline;
  return withRecord(target, database, async (found) => {
    const record = inPhase(found, database, 'following', 'finishing', 'finished');
    if (record.phase === 'finished') return conclude(target, record);
    // This session outlives a cancellation, so that it can make the source writable again.
    return atSource({ deadline: deadlineIn(clock, remainingMs(target.deadline)) }, record.request, async (session) => {
      const control = bounded(target, session);
      await lockSource(control);
      const { copy, compared, comparedOn } = await prepare(target, record, control).catch((error: unknown) => {
        throw record.phase === 'finishing' ? leftReadOnly(error) : error;
      });
      const { stop, undo } = await readOnlyStatements(control);
      const finishing = await saveRecord(copy, {
        ...record,
        comparedOn,
        hasLastChange: false,
        phase: 'finishing',
        undoReadOnly: record.undoReadOnly ?? undo,
      });
      const startMs = clock.bootMs();
      const result = await conclude(target, await switchOver(copy, finishing, control, stop));
      return {
        ...result,
        compared,
        pause_ms: record.phase === 'following' ? Math.round(clock.bootMs() - startMs) : undefined,
      };
    });
  });
}

/** Gives each statement a time limit. */
function bounded({ deadline }: Target, query: Query): Query {
  return async (text, values) => {
    const answer = await within(
      query(text, values).then((rows) => ({ rows })),
      deadlineIn(deadline.clock, SURVEY_MS),
    );
    if (answer === undefined) throw new Error('the source has stopped answering');
    return answer.rows;
  };
}

/** Does all that is possible while the source still accepts writes. */
async function prepare(target: Target, record: ImportRecord, control: Query) {
  const { locale } = await readDestination(target, record.database);
  const copy = await resume(target, record);
  await assertWritesCanStop(control);
  const stream = await liveStream(copy, control);
  const { compared, comparedOn }: Verified = needsComparison(record, stream, await isReadOnly(control))
    ? await supervised(copy, (current) => compareAndRecord(current, record))
    : { comparedOn: stream };
  // Dropping the empty database waits for a checkpoint, which is short after this one.
  if (locale !== null) await asSuperuser(copy, (query) => query('CHECKPOINT'));
  await awaitStandby(copy, record.database);
  await catchUp(copy, control);
  return { copy, compared, comparedOn };
}

function leftReadOnly(error: unknown): Refusal {
  return new Refusal(IMPORT_ERRORS.leftReadOnly({ detail: errorText(error) }));
}

async function switchOver(copy: Copy, record: ImportRecord, control: Query, stop: string): Promise<ImportRecord> {
  let mayHaveCommitted = false;
  try {
    copy.progress({ phase: 'stopping writes at the source' });
    await changeDefault(copy, control, stop);
    const taken = await supervised(copy, (current) =>
      atSource(current, copy.request, (source) => takeTheRest(current, record, source)),
    );
    await awaitStandby(copy, record.database);
    await readDestination(copy, record.database);
    await copy.passPointOfNoReturn();
    const finished: ImportRecord = { ...record, phase: 'finished', taken };
    await renameStaging(copy, record, async (query) => {
      await writeRecord(query, finished);
      mayHaveCommitted = true;
    });
    return finished;
  } catch (error) {
    throw mayHaveCommitted ? leftReadOnly(error) : await rollBack(forCleanUp(copy), record, control, error);
  }
}

/** Returns the error to report. The source comes first, because this cluster may be what has failed. */
async function rollBack(copy: Copy, record: ImportRecord, control: Query, cause: unknown): Promise<Refusal> {
  const problem = importProblem(cause);
  try {
    await changeDefault(copy, control, record.undoReadOnly ?? '');
  } catch (error) {
    return leftReadOnly(`${problem.message}; ${errorText(error)}`);
  }
  const state = await followAgain(copy)
    .then(() => saveRecord(copy, { ...record, phase: 'following', undoReadOnly: undefined }))
    .then(
      () => 'and the import follows it',
      (error: unknown) => `but the import may not follow it: ${errorText(error)}`,
    );
  return new Refusal({ ...problem, message: `${problem.message}; the source accepts writes again, ${state}` });
}

async function takeTheRest(
  copy: Copy,
  record: ImportRecord,
  source: Query,
): Promise<NonNullable<ImportRecord['taken']>> {
  const { name, database, signature } = record;
  await assertWritesCanStop(source);
  await assertSameSchema(source, signature);
  if (needsComparison(record, await liveStream(copy, source, LAST_MARKER_MS)))
    throw new Refusal(
      IMPORT_ERRORS.notCaughtUp({ database, reason: 'it has reconnected, and must be compared again' }),
    );
  await saveRecord(copy, { ...record, hasLastChange: true });
  const lsn = await stopApplying(copy);
  const tables = copy.survey.tables.filter(({ unpublished }) => unpublished !== null);
  copy.progress({ phase: 'copying the tables that do not replicate' });
  const snapshot = await holdSnapshot(source, tables);
  await asOwner(copy, copy.loader, (here) => deleteRows(here, tables));
  await copyRows(copy, tables, snapshot);
  const { checksums } = await compareTables(copy, tables, inSnapshot(snapshot));
  await source('COMMIT');
  await completeData(copy, source);
  await awaitIdleSlot(copy, source, name);
  // After a long transaction, decoding starts far back. The application does not wait for that, because the cleanup looks again.
  await source(`SET statement_timeout = ${PEEK_MS}`);
  const changes = await changesAfter(source, name, lsn).catch((error: unknown) => {
    if (error instanceof SqlFailure && error.code === QUERY_CANCELED) return undefined;
    throw error;
  });
  if (changes !== undefined && changes.length > 0)
    throw new Refusal(
      IMPORT_ERRORS.stillWriting({
        reason: `a client overrides the read-only default, and wrote to ${namesText(changes)}`,
      }),
    );
  return { lsn, checksums, isChecked: changes !== undefined };
}

/** Returns the source's LSN of the last commit that was applied. */
function stopApplying(copy: Copy): Promise<string> {
  const { name } = copy.loader;
  const position = `select remote_lsn::text from pg_stat_subscription join pg_replication_origin_status on external_id = 'pg_' || subid
    where subname = $1 and pid is null`;
  const stop = async (query: Query): Promise<string> => {
    await query(`ALTER SUBSCRIPTION ${name} DISABLE`);
    const row = await poll(async () => (await query(position, [name]))[0], 10, atMost(copy.deadline, LAST_MARKER_MS));
    if (row === undefined) throw new Error("the subscription's worker did not stop");
    return String(row['remote_lsn']);
  };
  return asSuperuser(copy, stop, name);
}

async function conclude(target: Target, record: ImportRecord): Promise<ImportResult> {
  const { database, request, undoReadOnly } = record;
  const notes = [...(await tidyAfterRename(target, record)), ...(await awaitStandby(target, database))];
  if (record.taken?.isChecked === false)
    notes.push('There was no time to look for clients that still write to the source. The cleanup does that.');
  if (request.follow !== true) {
    await deleteRecord(target, record);
    return { database, outcome: 'imported', notes };
  }
  const aboutSource = [
    'Writes were stopped by setting default_transaction_read_only for the source database and ending its sessions. Its data stays.',
    "A client that turns that setting off or uses BEGIN READ WRITE can still write there, and so can the provider's own sessions.",
    `To return to the source without what is written here, run these there one by one, and reconnect its clients: SET default_transaction_read_only = off; ${undoReadOnly};`,
  ];
  return { database, outcome: 'finished', notes: [...notes, ...aboutSource] };
}
