// Finds the requested tables in the copy, with their parts and their destinations.
import { DUMP_ERRORS } from '../../../errors/features/dump.ts';
import { Refusal } from '../../../system/refusal.ts';
import { ifAny } from '../../import/lists.ts';
import { targetText } from '../../restore/request.ts';
import type { TablesRequest } from '../../restore/tables.ts';
import { findNamed } from '../table/entries.ts';
import { partsOf, type Relation } from '../table/parts.ts';
import { type Destination, destinationsOf, isTable, readTables } from './destinations.ts';
import type { CopyAccess } from './origin.ts';

export interface Chosen extends Destination {
  readonly parts: readonly Relation[];
}

interface Choice {
  readonly chosen: readonly Chosen[];
  readonly notes: readonly string[];
}

/** Throws Refusal if the copy lacks a table. */
export async function chooseTables(job: CopyAccess, request: TablesRequest): Promise<Choice> {
  const { tools, origin, database } = job;
  const earlier = (await origin.sql(readTables)).filter(isTable);
  const wanted = request.tables.map(({ name, ...rest }) => {
    const table = findNamed(earlier, name);
    if (table !== undefined) return { table, ...rest };
    const namesakes = earlier.filter((it) => it.name === name.toLowerCase()).map((it) => `${it.schema}.${it.name}`);
    const what = `table ${name} in database "${database}"${ifAny(namesakes, (names) => `, only ${names}`).join('')}`;
    throw new Refusal(DUMP_ERRORS.noTableAtTarget({ target: targetText(request.source.target), what }));
  });
  const all: Chosen[] = [];
  for (const destination of destinationsOf(wanted, await tools.sql(database, readTables), new Date()))
    all.push({ ...destination, parts: await origin.sql((query) => partsOf(query, destination.table)) });
  return withoutOverlaps(all);
}

/** A partition or a child of another chosen table comes with that one, unless only the child is gone. It then returns to its place. */
function withoutOverlaps(all: readonly Chosen[]): Choice {
  const carrierOf = (it: Chosen): Chosen | undefined =>
    all.find(
      (other) =>
        other !== it &&
        (other.as === undefined || it.as !== undefined) &&
        other.parts.some(({ oid }) => String(oid) === it.table.oid),
    );
  const separate = all.filter((it) => carrierOf(it) === undefined);
  const returning = new Set(separate.flatMap(({ as, parts }) => (as === undefined ? parts.map(({ oid }) => oid) : [])));
  return {
    chosen: separate.map((it) =>
      it.as === undefined ? it : { ...it, parts: it.parts.filter(({ oid }) => !returning.has(oid)) },
    ),
    notes: all.flatMap((it) => {
      const carrier = carrierOf(it);
      return carrier === undefined ? [] : `${it.table.name} was restored as a part of ${carrier.table.name}`;
    }),
  };
}
