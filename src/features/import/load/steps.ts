// The order in which imports and restores load an archive: tables, rows, constraints and rights, plain indexes, and row security.
// The caller loads the rows, and fills the materialized views at the end.
import { chunksOf } from '../lists.ts';
import { asSuperuser, inParallel } from '../target.ts';
import { type ArchiveEntry, type Entries, entryName, except, isPlainIndex, withDependents } from './archive.ts';
import { hiddenComparisons, loadComparisons } from './comparisons.ts';
import { nameFinder } from './named-objects.ts';
import { type Failures, type Load, restoreEntries, restoreInParallel } from './run.ts';
import type { Unfinished } from './unfinished.ts';

export interface PathRepair {
  /** Whether the entry creates a function that may need a search path. */
  readonly concerns: (entry: ArchiveEntry) => boolean;
  /** Gives a path to those that exist by now. */
  readonly run: () => Promise<void>;
}

/** Each run of pg_restore reads the whole table of contents. More runs only pay if there are enough rows to keep one job busy for long. */
const INDEX_RUNS_PER_JOB = 16;
const BYTES_PER_INDEX_RUN = 64 * 2 ** 20;

/** The rights on a schema come early, because a search path skips the schemas that a table's owner may not use. */
function isLate({ section, text }: ArchiveEntry): boolean {
  return section === 'post-data' || (section === 'pre-data' && /^ACL (?!- SCHEMA )/.test(text));
}

/**
 * Creates all that comes before the rows. A table follows the search paths of the functions that it needs, because creating it can
 * already look into them: for a generated column, for a partition key, or to check a default against a domain.
 */
export async function createTables(load: Load, repair: PathRepair): Promise<void> {
  const { substitute } = load;
  // The functions of extensions may exist already.
  await repair.run();
  for (const round of inRounds(load, repair)) {
    const substituted = round.filter((entry) => substitute?.concerns(entry));
    await restoreEntries(load, except(round, substituted));
    if (substituted.length > 0) await substitute?.run(load, substituted);
    await repair.run();
  }
}

/**
 * Puts each entry into the earliest round that is possible. So the number of rounds, each of which reads the whole archive and the
 * catalog, depends on the longest chain of dependencies, and not on the number of schemas.
 */
function inRounds({ entries, substitute }: Load, repair: PathRepair): readonly Entries[] {
  const namedBy = nameFinder(entries);
  const rounds: ArchiveEntry[][] = [];
  /** The first round in which an entry exists, and the first in which it has its search paths too. */
  const placed = new Map<string, { exists: number; isRepaired: number }>();
  for (const entry of entries.filter((each) => each.section === 'pre-data' && !isLate(each))) {
    const named = namedBy(entry);
    const needed = [...entry.needs, ...named.map(({ id }) => id)].flatMap((id) => placed.get(id) ?? []);
    const latest = (key: 'exists' | 'isRepaired'): number => needed.reduce((max, it) => Math.max(max, it[key]), 0);
    const round = latest(entry.type === 'TABLE' ? 'isRepaired' : 'exists');
    const exists = substitute?.concerns(entry) === true ? round + 1 : round;
    // pg_dump may put a function after one that calls it, and even after a table that looks into the caller.
    const callsLater = named.some((it) => it !== entry && it.type === 'FUNCTION' && !placed.has(it.id));
    const isRepaired = Math.max(exists, latest('isRepaired'), callsLater || repair.concerns(entry) ? round + 1 : 0);
    placed.set(entry.id, { exists, isRepaired });
    (rounds[round] ??= []).push(entry);
  }
  return rounds;
}

/**
 * Creates all that comes after the rows, and returns the plain indexes that could not be built. Row security comes last, because
 * it would keep a table's owner from checking a foreign key. So do event triggers, which must not see the load.
 */
export async function completeTables(load: Load, afterIndexes?: () => Promise<void>): Promise<readonly Unfinished[]> {
  const entries = load.entries.filter((entry) => isLate(entry) && entry.type !== 'MATERIALIZED VIEW DATA');
  const indexes = entries.filter(isPlainIndex);
  const comparisons = hiddenComparisons(load.entries);
  const deferred = withDependents(entries, [
    ...indexes,
    ...comparisons,
    ...entries.filter(({ type }) => type === 'ROW SECURITY' || type === 'EVENT TRIGGER'),
  ]);
  await createConstraints(load, except(entries, deferred));
  await loadComparisons(load, comparisons);
  const failures = await buildIndexes(load, indexes);
  await afterIndexes?.();
  const failed = indexes.filter(({ id }) => failures.has(id));
  await restoreEntries(load, except(deferred, indexes, comparisons, withDependents(deferred, failed)));
  return indexScripts(deferred, failed).map(({ index, sql }) => ({
    name: entryName(index),
    reason: failures.get(index.id) ?? '',
    sql,
  }));
}

/** Attaching an index takes no time, but can deadlock with another job on nested partitions. Foreign keys may need it. */
async function createConstraints(load: Load, entries: Entries): Promise<void> {
  const attachments = entries.filter(({ type }) => type === 'INDEX ATTACH');
  const later = withDependents(entries, attachments);
  await restoreInParallel(load, except(entries, later));
  await restoreEntries(load, attachments);
  await restoreInParallel(load, except(later, attachments));
}

async function buildIndexes(load: Load, indexes: Entries): Promise<Failures> {
  const { jobs, failures = new Map<string, string>() } = load;
  if (indexes.length === 0) return failures;
  const [size] = await asSuperuser(load.target, (query) =>
    query('select pg_database_size($1::name) as bytes', [load.database]),
  );
  const runsPerJob = Math.min(INDEX_RUNS_PER_JOB, Math.ceil(Number(size?.['bytes']) / BYTES_PER_INDEX_RUN / jobs));
  const items = chunksOf(indexes, Math.ceil(indexes.length / (jobs * runsPerJob)));
  await inParallel(load.target, { items, jobs }, async (target, queue) => {
    for (const chunk of queue) await restoreEntries({ ...load, target, failures }, chunk);
  });
  return failures;
}

/** The SQL for each of the `indexes`, to be run in this order. The statement that attaches one to another follows the later of the two. */
export function indexScripts(
  entries: Entries,
  indexes: Entries,
): readonly { readonly index: ArchiveEntry; readonly sql: string }[] {
  const scripts = indexes.map((index) => ({ index, sql: index.sql }));
  const positions = new Map(indexes.map(({ id }, at) => [id, at]));
  for (const { needs, sql } of except(withDependents(entries, indexes), indexes)) {
    const script = scripts[Math.max(-1, ...needs.map((id) => positions.get(id) ?? -1))];
    if (script !== undefined && sql !== '') script.sql += `\n${sql}`;
  }
  return scripts;
}
