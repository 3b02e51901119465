// The part of a finish during which writes are stopped: it takes what has not replicated, and checks all that the source holds.
import { namesText } from '../../../core/basics/first-few.ts';
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import { atMost, poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Query } from '../../feature.ts';
import { compareRows, inSnapshot, pairsOf, SMALL_BYTES } from '../check/compare.ts';
import { byKey, holdsRows, smallest } from '../check/inventory.ts';
import { completeAndCheck, sourceSequences } from '../check/stages.ts';
import { type Check, verdictOf } from '../check/verdict.ts';
import { deleteRows } from '../copy/first-copy.ts';
import { type Copy, copyRows, holdSnapshot } from '../copy/tables.ts';
import { type ImportRecord, saveRecord } from '../record.ts';
import { assertSameSchema } from '../source/signature.ts';
import { asOwner } from '../staging/staging.ts';
import { asSuperuser } from '../target.ts';
import { dueTables, liveStream, readReplication, type Replication } from './compare-live.ts';
import { needsComparison } from './continuity.ts';
import { restoreKeys } from './foreign-keys.ts';
import { changesAfter, finalCounters } from './late-writes.ts';
import { remainingLogins } from './logins.ts';
import { writeMarker } from './marker.ts';
import { assertWritesCanStop } from './source-writes.ts';
import { awaitIdleSlot } from './subscribe.ts';

type Taken = NonNullable<ImportRecord['taken']>;

const LAST_MARKER_MS = 20_000;
const PEEK_MS = 1_000;
const QUERY_CANCELED = '57014';
/** Each table costs a few round trips, however small it is. */
const SAMPLE_TABLES = 32;

/** Catches up. Throws Refusal if writes cannot be stopped, or if the comparison no longer holds. */
export async function assertReady(copy: Copy, record: ImportRecord, source: Query, limitMs?: number): Promise<void> {
  const { database, signature } = record;
  await assertWritesCanStop(source);
  await assertSameSchema(source, signature);
  if (needsComparison(record, await liveStream(copy, source, limitMs)))
    throw new Refusal(
      IMPORT_ERRORS.notCaughtUp({ database, reason: 'it has reconnected, and must be compared again' }),
    );
}

export async function takeTheRest(copy: Copy, record: ImportRecord, source: Query): Promise<Taken> {
  const stoppedMs = copy.deadline.clock.bootMs();
  await assertReady(copy, record, source, LAST_MARKER_MS);
  await saveRecord(copy, { ...record, hasLastChange: true });
  const lsn = await stopApplying(copy);
  const counters = await finalCounters(copy, source, stoppedMs);
  const replication = await readReplication(copy, source);
  const before = await sourceSequences(copy, source, replication.relations);
  const { check, checksums } = await copyAndCompare(copy, record, source, replication);
  // A client that still writes also causes differences and broken references, so it is reported first.
  const complete = async () => {
    verdictOf(copy, { ...check, relations: check.relations.filter(holdsRows) });
    await restoreKeys(copy, 'all');
    const completed = await completeAndCheck(copy, source, check);
    // This also shows most inserts into unpublished tables, which the slot does not.
    const after = await sourceSequences(copy, source, check.relations);
    assertUnwritten(check.relations.flatMap(({ key, name }) => (before.get(key) === after.get(key) ? [] : name)));
    return verdictOf(copy, completed);
  };
  const compared = await complete().catch(async (error: unknown) => {
    await assertNoChangesAfter(copy, source, lsn);
    throw error;
  });
  const logins = await remainingLogins(source);
  return { lsn, checksums, counters, compared, logins, isChecked: await assertNoChangesAfter(copy, source, lsn) };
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

/**
 * Copies the tables that do not replicate, and compares all for which no earlier finding holds. A sample of small tables is compared
 * again in any case, as a test of the last moments of replication.
 */
async function copyAndCompare(
  copy: Copy,
  { comparison }: ImportRecord,
  source: Query,
  replication: Replication,
): Promise<Pick<Taken, 'checksums'> & { readonly check: Check }> {
  const { findings: earlier = [], durationMs = 0 } = comparison ?? {};
  const replicated = replication.replicated.map(({ theirs }) => theirs);
  const names = new Set(replicated.map(({ name }) => name));
  const tables = copy.survey.tables.filter(({ name }) => !names.has(name));
  copy.progress({ phase: 'copying the tables that do not replicate' });
  const snapshot = await holdSnapshot(source, tables);
  await asOwner(copy, copy.loader, (here) => deleteRows(here, tables));
  await copyRows(copy, tables, snapshot);

  const startMs = copy.deadline.clock.bootMs();
  const { relations } = replication;
  const unpublished = relations.filter((relation) => holdsRows(relation) && !names.has(relation.name));
  const due = new Set([
    ...unpublished,
    ...dueTables(replication, earlier).map(({ theirs }) => theirs),
    ...smallest(replicated, SMALL_BYTES).slice(-SAMPLE_TABLES),
  ]);
  const fresh = byKey(await compareRows(copy, await pairsOf(copy, [...due]), inSnapshot(snapshot)));
  await source('COMMIT');
  const checksums = unpublished.flatMap(({ key, name, isBuiltIn }) => {
    const checksum = fresh.get(key)?.checksum;
    return checksum === undefined || isBuiltIn ? [] : [[name, checksum] as const];
  });
  // Replication has written to the other tables since their comparison, so they cannot be held against its checksums again.
  const findings = [...earlier.map((finding) => ({ ...finding, stamp: undefined })), ...fresh.values()];
  return {
    check: { relations, findings, durationMs: durationMs + copy.deadline.clock.bootMs() - startMs },
    checksums: Object.fromEntries(checksums),
  };
}

/** Returns false if there was no time to look. After a long transaction, decoding starts far back, and the cleanup looks again. */
async function assertNoChangesAfter(copy: Copy, source: Query, lsn: string): Promise<boolean> {
  const { name } = copy.loader;
  await awaitIdleSlot(copy, source, name);
  await writeMarker(source);
  await source(`SET statement_timeout = ${PEEK_MS}`);
  const changes = await changesAfter(source, name, lsn).catch((error: unknown) => {
    if (error instanceof SqlFailure && error.code === QUERY_CANCELED) return undefined;
    throw error;
  });
  assertUnwritten(changes ?? []);
  return changes !== undefined;
}

function assertUnwritten(changes: readonly string[]): void {
  if (changes.length === 0) return;
  const reason = `a client overrides the read-only default, and wrote to ${namesText(changes)}`;
  throw new Refusal(IMPORT_ERRORS.stillWriting({ reason }));
}
