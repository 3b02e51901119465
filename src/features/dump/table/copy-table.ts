// Copies a table from the scratch database to the live one.
import { isPlainIndex } from '../../import/load/archive.ts';
import { hiddenComparisons } from '../../import/load/comparisons.ts';
import { type Job, superuserClient } from '../as-dumped.ts';
import type { Outcome } from '../load.ts';
import type { TableEntries } from './entries.ts';
import { buildScript, failedIndexes, plainIndexes } from './indexes.ts';
import { freeNames, namesAfter, RELATION_NAMES } from './new-names.ts';
import { cutTies, detachPartition, type Relation } from './parts.ts';
import { prepareTables, renamedNotes } from './prepare.ts';
import { runTransfer, type Transfer } from './transfer.ts';

export function scratchTransfer(job: Job): Transfer {
  return {
    ...job,
    origin: { sql: (work) => job.tools.sql(job.scratch, work), client: superuserClient(job, job.scratch) },
  };
}

export async function copyTable(
  job: Job,
  chosen: TableEntries,
  parts: readonly Relation[],
  name: string,
): Promise<Outcome> {
  const { tools, scratch, database, source } = job;
  const transfer = scratchTransfer(job);
  const isRenamed = name !== parts[0]?.name;
  const own = source.format === 'custom' ? chosen.own : [];
  const attach = isRenamed ? [] : await tools.sql(scratch, (query) => detachPartition(query, parts));
  if (isRenamed) await tools.sql(scratch, (query) => cutTies(query, parts));
  const plain = own.filter(isPlainIndex);
  const names = isRenamed
    ? namesAfter(name, parts, plain)
    : await tools.sql(database, (query) => freeNames(query, RELATION_NAMES, [...parts, ...plain], job.dump.entries));
  const indexes = plainIndexes(own, names);
  const compares = hiddenComparisons(chosen.own).length > 0;
  const table = await prepareTables(transfer, { key: 'table', parts, names, compares });
  const { output, notes, doubts } = await runTransfer(transfer, {
    what: `table "${name}"`,
    entries: own,
    evaluated: chosen.evaluated,
    steps: [
      table.definitions,
      table.rows,
      table.completion,
      ...buildScript(indexes),
      ...table.rest,
      ...attach.map((text) => `${text};`),
    ],
  });
  const allNotes = [...(isRenamed ? [] : renamedNotes(table)), ...notes];
  return { notes: allNotes, doubts, unfinished: failedIndexes(indexes, output) };
}
