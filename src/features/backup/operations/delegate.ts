// Hands the heavy part of an operation to a replica.
import type { TaskEndpoint } from '../../../client/endpoint.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { callFeature, resultOf, taskCall } from '../../../client/feature-client.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { isOver, pause } from '../../../system/deadline.ts';
import { logFailure } from '../../host/problem-of.ts';
import type { RepositorySetup } from '../member/repository-setup.ts';
import { putRecord, recordAt } from '../records.ts';
import { bestReplica } from './choices.ts';
import type { Operation } from './start.ts';
import { needsReindex } from '../../../core/model/fitness.ts';

const SQL_MS = 5_000;
const POLL_MS = 200;
const CALL_MS = 5_000;
const SILENCE_MS = 20_000;
const STREAMING = `SELECT application_name AS name, sync_state <> 'async' AS is_synchronous,
  pg_wal_lsn_diff(pg_current_wal_lsn(), replay_lsn)::text AS lag FROM pg_stat_replication
  WHERE state = 'streaming' AND replay_lsn IS NOT NULL`;

/** The replica to use, or undefined for the primary. Throws KornakError if `wanted` is neither the primary nor a usable replica. */
export async function chooseReplica(
  { setup }: Operation,
  wanted: string | undefined,
  except: readonly string[] = [],
): Promise<Member | undefined> {
  const { context } = setup;
  if (wanted === context.name || (wanted === undefined && !context.settings().prefersReplica)) return undefined;
  const members = context.cluster().view?.members ?? [];
  const readiness = (name: string) => recordAt(context.keys, `members/${name}`)?.problem;
  const streaming = (await setup.member.sql({ timeoutMs: SQL_MS }, (query) => query(STREAMING)))
    .map((row) => ({
      name: String(row['name']),
      lagBytes: Number(row['lag']),
      isSynchronous: row['is_synchronous'] === true,
    }))
    .filter(({ name }) => readiness(name) === null && (wanted === undefined || name === wanted));
  // With another sort order, a drill would report damaged indexes.
  const unsorted = members.filter(({ name, data }) => name !== wanted && needsReindex(data)).map(({ name }) => name);
  const best = bestReplica(streaming.filter(({ name }) => ![...except, ...unsorted].includes(name)));
  const replica = members.find(({ name }) => name === best);
  if (replica !== undefined || wanted === undefined) return replica;
  const isMember = members.some(({ name }) => name === wanted);
  const detail = isMember
    ? (readiness(wanted)?.message ?? 'it is not streaming, lags, or has not set up backups')
    : 'no such member';
  throw new KornakError(BACKUP_ERRORS.replicaUnusable({ member: wanted, detail }));
}

/** Runs a part of the operation on the replica. The replica stops it by itself once this has returned. */
export async function runOnReplica<Result>(
  operation: Operation,
  replica: Member,
  kind: 'backup' | 'drill',
  call: TaskEndpoint<Result> & { readonly body: object },
): Promise<Result> {
  const { keys, name, log } = operation.setup.context;
  const { id } = operation.task;
  await putRecord(keys, 'operation', { kind, member: name, task: id });
  try {
    return await startAndFollow(operation, replica, call, { ...call.body, repo: operation.setup.name });
  } finally {
    await keys
      .update('operation', (value) => (value?.['task'] === id ? undefined : value))
      .catch((error: unknown) => logFailure(log, 'backup', error));
  }
}

/** Stops the part that a replica still runs for a feature host that has died. */
export async function withdrawStaleDelegation({ context, isPrimary }: RepositorySetup): Promise<void> {
  const stored = context.keys.get('operation');
  if (stored === undefined || !isPrimary || !context.cluster().isCurrent) return;
  if (context.operations.task(String(stored.value['task']))?.state !== 'running')
    await context.keys.write('operation', undefined, stored.revision);
}

async function startAndFollow<Result>(
  { setup: { context }, task, deadline }: Operation,
  replica: Member,
  endpoint: TaskEndpoint<Result>,
  body: object,
): Promise<Result> {
  const unusable = (error: unknown): KornakError =>
    new KornakError(BACKUP_ERRORS.replicaUnusable({ member: replica.name, detail: reasonOf(error) }));
  const start = { ...endpoint, body: { ...body, task: task.id } };
  let record = await callFeature(context, replica, start).catch((error: unknown) => {
    throw unusable(error);
  });
  const follow = { ...taskCall(endpoint, record.id), budgetMs: CALL_MS };
  for (let heardAtMs = context.clock.bootMs(); record.state === 'running';) {
    if (record.progress !== undefined)
      task.progress({ ...record.progress, phase: `${record.progress.phase} on ${replica.name}` });
    await pause(POLL_MS, deadline);
    if (isOver(deadline))
      throw new KornakError(
        BACKUP_ERRORS[deadline.signal.aborted ? 'cancelled' : 'timedOut']({ operation: record.kind }),
      );
    try {
      record = await callFeature(context, replica, follow);
      heardAtMs = context.clock.bootMs();
    } catch (error) {
      if (context.clock.bootMs() - heardAtMs > SILENCE_MS) throw unusable(error);
    }
  }
  if (record.problem === undefined) return resultOf(endpoint, record, replica);
  throw record.state === 'interrupted' ? unusable(record.problem.message) : new KornakError(record.problem);
}
