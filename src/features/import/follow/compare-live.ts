// Compares the replicated tables while the source is in service.
import { sizeText } from '../../../core/model/units.ts';
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import { atMost, poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Query } from '../../feature.ts';
import type { ImportResult, StepRequest } from '../api.ts';
import { type Align, compareRows, pairsOf, SMALL_BYTES } from '../check/compare.ts';
import { byKey, readInventory, type Relation } from '../check/inventory.ts';
import { isLockTimeout } from '../check/measure.ts';
import { checkSkipped } from '../check/stages.ts';
import { type Check, type RelationFinding, type Pair, verdictOf } from '../check/verdict.ts';
import { supervised } from '../copy/supervise.ts';
import { BEGIN_SNAPSHOT, type Copy } from '../copy/tables.ts';
import { ifAny } from '../lists.ts';
import { type ImportRecord, inPhase, saveRecord, withRecord } from '../record.ts';
import { atSource } from '../source/session.ts';
import { asSuperuser, type Target } from '../target.ts';
import { currentStream, needsComparison, reusableComparison } from './continuity.ts';
import { CATCH_UP_MS, catchUp, passMarker } from './marker.ts';
import { replicatedTables } from './publication.ts';
import { type Following, resume } from './resume.ts';
import { isReadOnly } from './source-writes.ts';

export interface Replication {
  /** All of the source's relations. */
  readonly relations: readonly Relation[];
  readonly replicated: readonly Pair[];
  /** Changes with what replication does not carry: a rewrite of the table on either side, or a change of the publication. */
  readonly stampOf: (pair: Pair) => string;
}

/** Longer than the default deadlock_timeout, after which autovacuum gives way. */
const TABLE_LOCK_MS = 1_500;
const RETRY_MS = 5_000;
const UNDEFINED_TABLE = '42P01';

export async function readReplication(copy: Copy, source: Query): Promise<Replication> {
  const tables = await replicatedTables(copy, source);
  const relations = await readInventory(source);
  return {
    relations,
    replicated: (await pairsOf(copy, relations)).filter(({ theirs }) => tables.has(theirs.key)),
    stampOf: ({ theirs, ours }) => `${tables.get(theirs.key)?.entry}/${theirs.file}/${ours?.file}`,
  };
}

/** The replicated tables for which none of the findings holds. */
export function dueTables({ replicated, stampOf }: Replication, findings: readonly RelationFinding[]): readonly Pair[] {
  const found = byKey(findings);
  return replicated.filter((pair) => found.get(pair.theirs.key)?.stamp !== stampOf(pair));
}

/** Catches up first, which shows that the worker still has its connection. */
export async function liveStream(copy: Copy, source: Query, limitMs?: number): Promise<ImportRecord['comparedOn']> {
  await catchUp(copy, source, limitMs);
  return asSuperuser(copy, (query) => currentStream(query, copy.loader.name));
}

export function compareImport(target: Target, step: StepRequest): Promise<ImportResult> {
  const { database } = step;
  return withRecord(target, database, async (found) => {
    const following = await resume(target, inPhase(found, database, 'following'), step);
    const { check } = await compareLive(following, 'compare');
    const replicated = new Set(check.relations.map(({ name }) => name));
    const late = following.copy.survey.tables.filter(({ name }) => !replicated.has(name));
    const notes = [
      '--finish copies and checks sequences, materialized views and the tables that do not replicate.',
      ...ifAny(
        late.map(({ name, bytes }) => `${name} (${sizeText(bytes)})`),
        (names) => `Writes are stopped while it copies ${names}.`,
      ),
    ];
    return { database, outcome: 'compared', compared: verdictOf(following.copy, check), notes };
  });
}

/** Stores the findings in the record. Throws Refusal for a loss, and leaves no comparison on record then. */
export function compareLive(
  { copy: unsupervised, record }: Following,
  command: 'compare' | 'finish',
): Promise<{ readonly record: ImportRecord; readonly check: Check; readonly notes: readonly string[] }> {
  const { clock } = unsupervised.deadline;
  const work = async (copy: Copy, source: Query) => {
    const skipped = await checkSkipped(copy);
    verdictOf(copy, skipped);
    const comparedOn = await liveStream(copy, source);
    const isContinuous = command === 'finish' && !needsComparison(record, comparedOn, await isReadOnly(source));
    const earlier = isContinuous ? reusableComparison(record, clock.wallAt()) : undefined;
    await saveRecord(copy, { ...record, comparedOn: undefined, comparison: undefined });
    const startMs = clock.bootMs();
    const { relations, findings } = await compareDue(copy, source, earlier?.findings ?? [], command);
    const { endedAt, durationMs } = earlier ?? { endedAt: clock.wallAt(), durationMs: clock.bootMs() - startMs };
    const check = {
      relations: [...relations, ...skipped.relations],
      findings: [...findings, ...skipped.findings],
      durationMs,
    };
    verdictOf(copy, check);
    return {
      record: await saveRecord(copy, { ...record, comparedOn, comparison: { endedAt, durationMs, findings } }),
      check,
      notes:
        earlier === undefined
          ? []
          : [`The replicated tables were compared at ${endedAt}, and have replicated without a break since.`],
    };
  };
  return supervised(unsupervised, (copy) => atSource(copy, copy.request, (source) => work(copy, source)));
}

/** The second pass takes the tables that were rewritten during the first, so that few are left for the time without writes. */
async function compareDue(
  copy: Copy,
  source: Query,
  earlier: readonly RelationFinding[],
  command: 'compare' | 'finish',
): Promise<Pick<Check, 'relations' | 'findings'>> {
  const postponed = new Set<string>();
  const postpone = ({ key, bytes }: Relation): boolean => {
    if (command === 'finish' && bytes <= SMALL_BYTES) postponed.add(key);
    return postponed.has(key);
  };
  const pass = async (known: readonly RelationFinding[]) => {
    const replication = await readReplication(copy, source);
    const due = dueTables(replication, known).filter(({ theirs }) => !postponed.has(theirs.key));
    const fresh = await withLocks(copy, postpone, (align) => compareRows(copy, due, align, replication.stampOf));
    const found = byKey([...known, ...fresh]);
    const relations = replication.replicated.map(({ theirs }) => theirs).filter(({ key }) => !postponed.has(key));
    return { relations, findings: relations.flatMap(({ key }) => found.get(key) ?? []) };
  };
  return pass((await pass(earlier)).findings);
}

/**
 * A table's writers wait only until a marker has arrived and both sides have a snapshot. One table is locked at a time, so this
 * cannot deadlock with the application. `postpone` says whether a busy table is left until the writes have stopped. A table that has
 * been dropped, such as an old partition, is skipped.
 */
function withLocks<T>(
  copy: Copy,
  postpone: (table: Relation) => boolean,
  work: (align: Align) => Promise<T>,
): Promise<T> {
  return atSource(copy, copy.request, async (locker) => {
    // If this process hangs with a lock, the source ends its session.
    await locker(`SET lock_timeout = ${TABLE_LOCK_MS}; SET idle_in_transaction_session_timeout = ${RETRY_MS}`);
    const attempt = async (source: Query, here: Query, { name }: Relation): Promise<'aligned' | 'busy' | 'dropped'> => {
      try {
        await locker(`BEGIN; LOCK ONLY ${name} IN SHARE MODE`);
        if (!(await passMarker(copy, source, here))) return 'busy';
        // The first SELECT takes the snapshot.
        await Promise.all(
          [source, here].map((query) => query(`${BEGIN_SNAPSHOT}; LOCK ONLY ${name} IN ACCESS SHARE MODE; select`)),
        );
        return 'aligned';
      } catch (error) {
        const isDropped = error instanceof SqlFailure && error.code === UNDEFINED_TABLE;
        if (!isDropped && !isLockTimeout(error)) throw error;
        await Promise.all([source('ROLLBACK'), here('ROLLBACK')]);
        return isDropped ? 'dropped' : 'busy';
      } finally {
        await locker('ROLLBACK');
      }
    };
    let turn = Promise.resolve(true);
    return work((source, here, table) => {
      const settle = async (): Promise<boolean | undefined> => {
        const outcome = await attempt(source, here, table);
        return outcome === 'busy' && !postpone(table) ? undefined : outcome === 'aligned';
      };
      const takeTurn = async (): Promise<boolean> => {
        const isAligned = await poll(settle, RETRY_MS, atMost(copy.deadline, CATCH_UP_MS));
        if (isAligned === undefined) throw new Refusal(IMPORT_ERRORS.tableBusy({ table: table.name }));
        return isAligned;
      };
      return (turn = turn.then(takeTurn));
    });
  });
}
