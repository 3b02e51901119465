// Moves the writes from the source to this cluster. The rename decides: before it, a failure returns the source to service.
import { reasonOf } from '../../../core/basics/thrown.ts';
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { deadlineIn, remainingMs, within } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Query } from '../../feature.ts';
import type { ImportResult, StepRequest } from '../api.ts';
import { awaitStandby } from '../copy/last-steps.ts';
import { supervised } from '../copy/supervise.ts';
import type { Copy } from '../copy/tables.ts';
import {
  deleteRecord,
  type ImportRecord,
  inPhase,
  readRecords,
  saveRecord,
  withRecord,
  writeRecord,
} from '../record.ts';
import { atSource } from '../source/session.ts';
import { changedObjects, readPartitionChange } from '../source/signature.ts';
import { readDestination } from '../staging/destination.ts';
import { renameStaging, tidyAfterRename } from '../staging/rename.ts';
import { importProblem } from '../start.ts';
import { asSuperuser, forCleanUp, type Target } from '../target.ts';
import { compareLive } from './compare-live.ts';
import { assertReady, takeTheRest } from './last-changes.ts';
import { followAgain, resume, SURVEY_MS } from './resume.ts';
import { allowWrites, assertWritesCanStop, lockSource, planStop, stopWrites } from './source-writes.ts';

/** Finishes the import. It can be repeated after an interruption at any point. */
export function finishImport(target: Target, step: StepRequest): Promise<ImportResult> {
  const { database } = step;
  const { clock } = target.deadline;
  return withRecord(target, database, async (found) => {
    const record = inPhase(found, database, 'following', 'finishing', 'finished');
    if (record.phase === 'finished') return conclude(target, record);
    // This session outlives a cancellation, so that it can make the source writable again.
    return atSource({ deadline: deadlineIn(clock, remainingMs(target.deadline)) }, record.request, async (session) => {
      const control = bounded(target, session);
      await lockSource(control);
      const {
        copy,
        record: compared,
        notes,
      } = await prepare(target, record, step, control).catch((error: unknown) => {
        throw record.phase === 'finishing' ? leftReadOnly(error) : error;
      });
      const { stop, ...wayBack } = await planStop(control, record);
      const finishing = await saveRecord(copy, { ...compared, ...wayBack, hasLastChange: false, phase: 'finishing' });
      const startMs = clock.bootMs();
      const result = await conclude(target, await switchOver(copy, finishing, control, stop));
      return {
        ...result,
        notes: [
          ...notes,
          ...result.notes,
          ...(record.unfinished ?? []).map(
            ({ name, reason, sql }) =>
              `The ${name} could not be built: ${reason}. Unless you have done so, fix that and run: ${sql}`,
          ),
        ],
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
async function prepare(target: Target, record: ImportRecord, step: StepRequest, control: Query) {
  const { locale } = await readDestination(target, record.database);
  const following = await resume(target, record, step);
  await assertWritesCanStop(control);
  const compared = await compareLive(following, 'finish');
  const hasOtherPartitions = changedObjects(await readPartitionChange(control, compared.record.signature)).length > 0;
  const { copy, record: current } = hasOtherPartitions
    ? await resume(target, compared.record, step)
    : { ...following, record: compared.record };
  // Dropping the empty database waits for a checkpoint, which is short after this one.
  if (locale !== null) await asSuperuser(copy, (query) => query('CHECKPOINT'));
  await awaitStandby(copy, record.database);
  // The comparison may have taken hours. What has gone wrong meanwhile must not cost the application its sessions.
  await assertReady(copy, current, control);
  return { copy, record: current, notes: compared.notes };
}

function leftReadOnly(error: unknown): Refusal {
  return new Refusal(IMPORT_ERRORS.leftReadOnly({ detail: reasonOf(error) }));
}

async function switchOver(copy: Copy, record: ImportRecord, control: Query, stop: string): Promise<ImportRecord> {
  let mayHaveCommitted = false;
  try {
    // The way back is in the record, and must survive a failover.
    await awaitStandby(copy, record.database);
    copy.progress({ phase: 'stopping writes at the source' });
    await stopWrites(copy, control, stop);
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
    await control('select').then(
      () => allowWrites(copy, control, record),
      () => allowWritesAfterReconnect(forCleanUp(copy), record),
    );
  } catch (error) {
    return leftReadOnly(`${problem.message}; ${reasonOf(error)}`);
  }
  const following: ImportRecord = { ...record, phase: 'following', undoReadOnly: undefined, undoSteps: undefined };
  const state = await saveRecord(copy, following)
    .then(() => atSource(copy, copy.request, (source) => followAgain(copy, source)))
    .then(
      () => 'and the import follows it',
      (error: unknown) => `but the import may not follow it: ${reasonOf(error)}`,
    );
  return new Refusal({ ...problem, message: `${problem.message}; the source accepts writes again, ${state}` });
}

/** The lock at the source ended with its session. Another primary may have finished since, and the source must then stay closed. */
function allowWritesAfterReconnect(copy: Copy, record: ImportRecord): Promise<void> {
  return atSource(copy, copy.request, async (source) => {
    await lockSource(source);
    const records = await asSuperuser(copy, async (query) =>
      (await query('select where pg_is_in_recovery()')).length > 0 ? [] : readRecords(query),
    );
    if (!records.some(({ name, phase }) => name === record.name && phase === 'finishing'))
      throw new Error('the import has moved to another primary');
    await allowWrites(copy, source, record);
  });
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
  const { compared, logins } = record.taken ?? {};
  const remaining = logins?.map(({ name, reason }) => `${name} (${reason})`).join(', ') ?? 'all';
  const aboutSource = [
    'The source database is read-only by default, and its sessions were ended. Its data stays.',
    `These logins can still connect there, and write with BEGIN READ WRITE, which some drivers send unasked: ${remaining}. If the application uses one of them, stop it or move it now.`,
    `To return to the source without what is written here, run these there one by one, and reconnect its clients: SET default_transaction_read_only = off; ${undoReadOnly};`,
  ];
  return { database, outcome: 'finished', compared, source_logins: logins, notes: [...notes, ...aboutSource] };
}
