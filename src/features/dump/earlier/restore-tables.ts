// `kornakctl restore --table`: restores a backup as a temporary copy, takes the tables from it, and removes it.
import { join } from 'node:path';
import pLimit from 'p-limit';
import { MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { DUMP_ERRORS } from '../../../errors/features/dump.ts';
import { checkSpace } from '../../../system/disk-space.ts';
import { Refusal } from '../../../system/refusal.ts';
import { RESERVE_BYTES } from '../../copies/disk-watch.ts';
import { type Instance, localInstance } from '../../copies/instance.ts';
import { parked, TABLES_LABEL } from '../../copies/places.ts';
import { LEFTOVERS } from '../../feature.ts';
import { entryName } from '../../import/load/archive.ts';
import { EntryFailure } from '../../import/load/run.ts';
import { assertFinished } from '../../import/load/unfinished.ts';
import { readRecord } from '../../restore/records.ts';
import { targetText } from '../../restore/request.ts';
import { openPrivateCopy, type PrivateCopy, removeSideCopy } from '../../restore/side-copy.ts';
import type { TablesRequest, TablesRestored } from '../../restore/tables.ts';
import { assertNoDoubts } from '../doubts.ts';
import { type Context, type Task, withTools } from '../tools.ts';
import { bringBack, type BroughtBack } from './bring-back.ts';
import { accessCopy } from './origin.ts';
import { checkLive } from './plan.ts';

/** Giving up throws away a restore that may have taken hours. */
const LOCK_PATIENCE_MS = 10 * MINUTE_MS;

/** A member has one such copy. The operation record does not cover its removal after a kill, or after a loss of etcd. */
const inTurn = pLimit(1);

/** Also throws Refusal if the tables were restored, but a foreign key is not valid, or some values are in doubt. */
export async function restoreTables(
  context: Context,
  request: TablesRequest,
  task: Task,
  patienceMs = LOCK_PATIENCE_MS,
): Promise<TablesRestored> {
  const { database, source } = request;
  await checkLive(context, request);
  const local = await localInstance(context, task.signal);
  let leftovers: readonly string[] = [];
  const { unfinished, doubts, ...taken } = await inTurn(async () => {
    try {
      const copy = await openPrivateCopy(local, source, task.progress);
      return {
        database,
        stopped: copy.stopped,
        ...(await takeTables({ context, local, request, task, patienceMs }, copy)),
      };
    } finally {
      task.progress({ phase: 'removing the copy' });
      leftovers = await removeCopy(context);
    }
  });
  const result = { ...taken, notes: [...taken.notes, ...leftovers] };
  const tables = result.tables.map(
    ({ table, as, rows }) => `${table}${as === null ? '' : ` as ${as}`} (rows: ${rows})`,
  );
  const outcome = `restored ${tables.join(', ')} in database ${database}`;
  context.publish({ kind: 'restore.tables', text: `${outcome}, from ${targetText(source.target)}` });
  assertFinished(outcome, unfinished, [...doubts, ...result.notes], DUMP_ERRORS.keysNotValid);
  assertNoDoubts(outcome, doubts, result.notes);
  return result;
}

interface Job {
  readonly context: Context;
  readonly local: Instance;
  readonly request: TablesRequest;
  readonly task: Task;
  readonly patienceMs: number;
}

/** It looks for the primary only now, because that may have changed while the backup was restored. */
async function takeTables(
  { context, local, request, task, patienceMs }: Job,
  { server }: PrivateCopy,
): Promise<BroughtBack> {
  const { database, source } = request;
  const dir = local.dataDir;
  const assertRoom = async (bytes: number): Promise<void> => {
    const verdict = await checkSpace([{ dir, bytes, minReserveBytes: RESERVE_BYTES }]);
    if (verdict.kind === 'short') throw new Refusal(DUMP_ERRORS.noSpaceForTables(verdict.shortage));
  };
  try {
    return await withTools(
      context,
      { activity: 'tables', signal: task.signal, fills: [dir, join(dir, 'pg_wal')] },
      (tools) =>
        tools.asTarget(async (target) => {
          const access = await accessCopy({ tools, target, task, database }, server.place, source.target);
          return bringBack({ ...access, request, patienceMs, assertRoom });
        }),
    );
  } catch (error) {
    if (error instanceof Refusal) throw error;
    const object = error instanceof EntryFailure ? `${entryName(error.entry)}: ` : '';
    throw new Refusal(DUMP_ERRORS.tablesFailed({ detail: object + reasonOf(error) }));
  }
}

/** Removes the copy of a restore that was killed. */
export async function removeLeftovers(context: Context): Promise<void> {
  await inTurn(() => removeCopy(context));
}

/** A cancellation does not stop it. If it fails, it returns a note, and the next restore or the next start of the feature tries again. */
async function removeCopy(context: Context): Promise<readonly string[]> {
  const { member, log } = context;
  try {
    if (member !== undefined && (await readRecord({ context, member }, LEFTOVERS)) !== undefined)
      await removeSideCopy(await localInstance(context, new AbortController().signal), LEFTOVERS);
    return [];
  } catch (error) {
    const place = `${parked(member?.dataDir ?? '', TABLES_LABEL)} on ${context.name}`;
    const text = `could not remove the temporary copy in ${place}: ${reasonOf(error)}`;
    log.log('WARNING', text);
    return [text];
  }
}
