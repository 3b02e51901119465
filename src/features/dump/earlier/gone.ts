// The steps that bring back tables that are gone, with what was dropped along with them.
import { reasonOf } from '../../../core/basics/thrown.ts';
import { pathLiterals } from '../../import/adapt/settings-plan.ts';
import { ifAny } from '../../import/lists.ts';
import { type Entries, except, withNeeded } from '../../import/load/archive.ts';
import { type BorrowedOperators, hiddenComparisons, readOperators } from '../../import/load/comparisons.ts';
import type { Unfinished } from '../../import/load/unfinished.ts';
import { freeNames, RELATION_NAMES } from '../table/new-names.ts';
import { qualified, type Relation, renameParts } from '../table/parts.ts';
import { prepareTables, renamedNotes } from '../table/prepare.ts';
import { type Step, type Transfer, withOperators } from '../table/transfer.ts';
import type { LockingStep } from './brief-locks.ts';
import { chooseDependents, DEFAULT_VALUE, entriesOf } from './dependents.ts';
import type { Named } from './destinations.ts';
import { type Dropped, readPresent, relationObject } from './dropped.ts';
import type { Completion } from './keys.ts';
import { completeTies, takeTies, type Ties, tyingSteps } from './ties.ts';

export interface Gone {
  /** The parts of each table, of which the first is the table itself. */
  readonly tables: readonly (readonly Relation[])[];
  readonly dropped: Dropped;
  /** The tables' own entries. */
  readonly own: Entries;
  readonly excluded: readonly string[];
  readonly isPublished: (table: Named) => boolean;
}

export interface PreparedGone {
  readonly steps: readonly Step[];
  /** They read live tables, so they come late. */
  readonly lateSteps: readonly Step[];
  readonly locking: readonly LockingStep[];
  readonly entries: Entries;
  readonly dependents: readonly string[];
  readonly notes: readonly string[];
  /** For after the commit. */
  readonly complete: (completion: Completion) => Promise<readonly Unfinished[]>;
}

const MAY_COMPARE = /^(TRIGGER|POLICY|RULE|(MATERIALIZED )?VIEW)$/;

const NOTHING: PreparedGone = {
  steps: [],
  lateSteps: [],
  locking: [],
  entries: [],
  dependents: [],
  notes: [],
  complete: () => Promise.resolve([]),
};

export async function prepareGone(transfer: Transfer, gone: Gone): Promise<PreparedGone> {
  if (gone.tables.length === 0) return NOTHING;
  const { tools, origin, database, dump } = transfer;
  const { dropped, excluded } = gone;
  const all = gone.tables.flat();
  const names = await tools.sql(database, (query) => freeNames(query, RELATION_NAMES, all, dump.entries));
  const operators = await tools.sql(database, readOperators);
  const present = await tools.sql(database, (query) => readPresent(query, dropped));
  const own = new Set(all.map(relationObject));
  const dependents = chooseDependents({ ...dropped, own, present, entries: dump.entries, excluded });
  const parts = await origin.sql((query) => renameParts(query, all, names));
  const ties = await origin.sql((query) => takeTies(query, transfer, gone.tables, dependents));
  const compares = hiddenComparisons(gone.own).length > 0;
  const tables = await prepareTables(transfer, { key: 'tables', parts, names: new Map(), compares });

  const standalone = entriesOf(dump.entries, dependents.standalone);
  // A policy of the table may need a function that takes its rows.
  const needed = new Set(withNeeded(dump.entries, gone.own));
  const early = standalone.filter((entry) => entry.section === 'pre-data' && needed.has(entry));
  const creating = (entries: Entries): readonly string[] => entries.map((entry) => sqlOf([entry], operators));
  const attached = dependents.attached
    .filter(({ type }) => type !== DEFAULT_VALUE)
    .map((it) => ({ name: it.name, sql: sqlOf(entriesOf(dump.entries, [it]), operators) }));
  // A subscriber may still have the rows. PostgreSQL does not publish the rewrite that makes a table logged.
  const hidden = parts.some(gone.isPublished) ? parts.filter(({ oid }) => ties.logged.has(String(oid))) : [];
  const setting = (state: string): readonly string[] =>
    hidden.map((part) => `ALTER TABLE ${qualified(part)} SET ${state};`);
  // A materialized view may read the parent of a partition, which is attached last.
  const views = refreshed(standalone, ties);
  const fillsLater = ties.attachments.length > 0;
  const isInPublication = hidden.length > 0 || standalone.some(({ type }) => type === 'PUBLICATION TABLE');
  return {
    steps: [
      tables.definitions,
      ...setting('UNLOGGED'),
      tables.rows,
      ...setting('LOGGED'),
      ...ties.attachments.flatMap(({ afterRows }) => afterRows),
      ...creating(early),
      tables.completion,
      ...tables.rest,
    ],
    lateSteps: [
      ...ties.sequences,
      ...creating(except(standalone, early)),
      ...(fillsLater ? [] : refreshSteps(transfer, views)),
    ],
    locking: [...tyingSteps(ties, dump.server.version), ...attached],
    entries: standalone,
    dependents: dependents.names,
    notes: [
      ...renamedNotes({ ...tables, names: new Map([...names, ...tables.names]) }),
      ...dependents.notes,
      ...dataNotes(views, isInPublication),
    ],
    complete: async (completion) => [
      ...(await completeTies(ties, completion)),
      ...(fillsLater ? await fillViews(views, completion) : []),
    ],
  };
}

function dataNotes(views: readonly string[], isInPublication: boolean): readonly string[] {
  const subscribers =
    'subscribers get later changes, but not the restored rows; one that has other rows must copy the tables again';
  return [
    ...ifAny(views, (list) => `these materialized views were filled again, from the current data: ${list}`),
    ...(isInPublication ? [subscribers] : []),
  ];
}

function sqlOf(entries: Entries, operators: BorrowedOperators | undefined): string {
  const sql = entries.map((entry) => entry.sql).join('\n');
  const compares = hiddenComparisons(entries, MAY_COMPARE).length > 0;
  return compares && operators?.suits(sql) === true ? withOperators(operators, entries) : sql;
}

/** In the order of the archive, in which a view follows those that it reads. */
function refreshed(entries: Entries, { filled }: Ties): readonly string[] {
  return entries.flatMap(({ object }) => filled.get(object) ?? []);
}

/** They run as in a session of the application. */
function refreshSteps({ dump }: Transfer, views: readonly string[]): readonly string[] {
  const path = pathLiterals(dump.settings.searchPath.join(', '));
  return views.map(
    (name) =>
      `SET row_security = on; SET search_path TO ${path}; REFRESH MATERIALIZED VIEW ${name}; ANALYZE ${name}; SET search_path = '';`,
  );
}

/** For after the commit. Never throws. */
async function fillViews(views: readonly string[], { sql }: Completion): Promise<readonly Unfinished[]> {
  const unfinished: Unfinished[] = [];
  for (const view of views) {
    const refresh = `REFRESH MATERIALIZED VIEW ${view};`;
    await sql((query) => query(`SET row_security = on; ${refresh} ANALYZE ${view}`)).catch((error: unknown) =>
      unfinished.push({ name: `materialized view ${view}`, reason: reasonOf(error), sql: refresh }),
    );
  }
  return unfinished;
}
