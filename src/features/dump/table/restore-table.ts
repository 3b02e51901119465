// Loads one table into the scratch database, and copies it from there to the live one in a single transaction.
import { DUMP_ERRORS } from '../../../errors/features/dump.ts';
import { Refusal } from '../../../system/refusal.ts';
import { storeSettings } from '../../import/adapt/settings.ts';
import { type Entries, entryName, except, withDependents, withNeeded } from '../../import/load/archive.ts';
import { inLevels } from '../../import/load/named-objects.ts';
import { EntryFailure, restoreEntries } from '../../import/load/run.ts';
import { completeTables } from '../../import/load/steps.ts';
import { type Job, loadScratch, scratchLoad, settingsOf } from '../as-dumped.ts';
import { prepareForRows, type Restored } from '../load.ts';
import { newTableName, restoredName } from '../names.ts';
import { SESSION } from '../replace-role.ts';
import { copyTable, scratchTransfer } from './copy-table.ts';
import { findTable, scratchEntries, type TableEntries, tableEntries } from './entries.ts';
import { countRows, partsOf, qualified, type Relation } from './parts.ts';
import { originDefinitions } from './transfer.ts';

const TRIGGER_STATES = `SELECT format('ALTER TABLE ONLY %s %s TRIGGER %I', tgrelid::regclass,
    CASE tgenabled WHEN 'D' THEN 'DISABLE' WHEN 'R' THEN 'ENABLE REPLICA' ELSE 'ENABLE ALWAYS' END, tgname) AS statement
  FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid WHERE tgenabled <> 'O' AND relkind = 'r'`;

/** `settle` gives the table its owner and checks its grants in the scratch database, and returns notes. */
export async function restoreTable(
  job: Job,
  table: string,
  settle: (parts: readonly Relation[]) => Promise<readonly string[]>,
): Promise<Restored> {
  const { tools, scratch, source, request } = job;
  const entries = source.format === 'custom' ? scratchLoad(job).entries : await loadWholeScript(job);
  const root = findTable(entries, table);
  if (root === undefined) throw new Refusal(DUMP_ERRORS.noTable({ table }));
  const name = request.as === undefined ? restoredName(root.name, new Date()) : newTableName(request.as, root.schema);
  const shown = await freeName(job, { schema: root.schema, name });
  const chosen = tableEntries(entries, root, name !== root.name);
  const loadRows = source.format === 'custom' ? await loadDefinitions(job, chosen) : undefined;
  const parts = await tools.sql(scratch, (query) => partsOf(query, root));
  const settled = await settle(parts);
  await loadRows?.();
  const rows = await tools.sql(scratch, (query) => countRows(query, parts));
  const { notes, ...copied } = await copyTable(job, chosen, parts, name);
  return { table: shown, rows, ...copied, notes: [...settled, ...chosen.notes, ...notes] };
}

/** Returns the name as psql would show it. Throws Refusal if it is taken. */
async function freeName({ tools, database }: Job, copy: Pick<Relation, 'schema' | 'name'>): Promise<string> {
  const [{ taken, name } = {}] = await tools.sql(database, (query) =>
    query("SELECT to_regclass($1) IS NOT NULL AS taken, format('%I.%I', $2::text, $3::text) AS name", [
      qualified(copy),
      copy.schema,
      copy.name,
    ]),
  );
  if (taken === true) throw new Refusal(DUMP_ERRORS.nameTaken({ kind: 'table', name: copy.name }));
  return String(name);
}

/** Returns the table of contents that a plain script lacks. */
async function loadWholeScript(job: Job): Promise<Entries> {
  await loadScratch(job);
  return originDefinitions(scratchTransfer(job), []);
}

/**
 * Returns the function that loads the rows. They come last, because the tables that a foreign key refers to stay empty. Only the
 * table's own entries must succeed: another object may, for example, have lost its owner.
 */
async function loadDefinitions(job: Job, chosen: TableEntries): Promise<() => Promise<void>> {
  const load = scratchLoad(job);
  const failures = new Map<string, string>();
  const { required, definitions, lookups, afterRows } = scratchEntries(load.entries, chosen);
  const lenient = { ...load, entries: definitions, failures };
  await prepareForRows(lenient, job.dump);
  await storeSettings(job.target, job.scratch, settingsOf(job).carried);
  await completeTables(lenient);
  const failed = required.find(({ id }) => failures.has(id));
  if (failed !== undefined) {
    const causes = withNeeded(definitions, [failed]).filter(({ id }) => failures.has(id));
    throw new EntryFailure(
      failed,
      causes
        .toReversed()
        .map((entry) => `${entryName(entry)}: ${failures.get(entry.id)}`)
        .join('; '),
    );
  }
  const rows = [
    ...lookups.filter(({ needs }) => !needs.some((id) => failures.has(id))),
    ...required.filter(({ section }) => section === 'data'),
  ];
  return async () => {
    await keepingTriggerStates(job, () =>
      restoreEntries(load, inLevels(load.entries, rows).flat(), '--data-only', '--disable-triggers'),
    );
    // Another table's entry can have failed, and so can a parent's check that needs it. The table's own checks must succeed.
    const blocked = withDependents(
      load.entries,
      definitions.filter(({ id }) => failures.has(id)),
    );
    await restoreEntries(load, except(afterRows, except(blocked, required)));
  };
}

/** With --disable-triggers, pg_restore ends by enabling every trigger in the ordinary way, also one that was disabled. */
async function keepingTriggerStates({ tools, scratch }: Job, work: () => Promise<void>): Promise<void> {
  const states = await tools.sql(scratch, (query) => query(TRIGGER_STATES));
  await work();
  await tools.sql(scratch, async (query) => {
    await query(SESSION);
    for (const { statement } of states) await query(String(statement));
  });
}
