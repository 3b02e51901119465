// Finds what was written at the source after the finish took its last change.
import { reasonOf } from '../../../core/basics/thrown.ts';
import { pause } from '../../../system/deadline.ts';
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { byKey, readInventory, WRITES } from '../check/inventory.ts';
import { checksumsOf } from '../check/measure.ts';
import type { Copy } from '../copy/tables.ts';
import type { ImportRecord } from '../record.ts';
import { changedObjects, readChange } from '../source/signature.ts';
import { writeMarker } from './marker.ts';
import { publishedTables } from './publication.ts';

type Counters = Readonly<Record<string, number>>;

/** Before PostgreSQL 15, the statistics can be this old. */
const COLLECTOR_MS = 500;

/** In pgoutput's protocol, the first byte is the message's type. A table's OID follows it, in a TRUNCATE after five more bytes. */
const CHANGES = `
  with messages as (select lsn, xid::text, chr(get_byte(data, 0)) as type, substr(data, 1, 10) as head
    from pg_logical_slot_peek_binary_changes($1::text::name, null, 1000000, 'proto_version', '1', 'publication_names', $1::text))
  select ('x' || encode(substr(head, case type when 'T' then 7 else 2 end, 4), 'hex'))::bit(32)::bigint::oid::regclass::text as name, count(*)
  from messages where type in ('I', 'U', 'D', 'T') and xid in (select xid from messages where type = 'C' and lsn > $2::pg_lsn)
  group by 1 order by 1`;

/** Describes the changes to published tables between `lsn` and the last marker, up to about a million. The slot keeps them. */
export async function changesAfter(source: Query, slot: string, lsn: string): Promise<readonly string[]> {
  const tables = await selectRows<{ name: string; count: number }>(source, CHANGES, [slot, lsn]);
  // A record of version 1 began with a table for its markers.
  return tables.filter(({ name }) => name !== `${slot}.marker`).map(({ name, count }) => `${name} (changes: ${count})`);
}

async function readCounters(source: Query, tables: readonly string[]): Promise<Counters> {
  const select = `select name, ${WRITES} as writes from pg_class c join unnest($1::text[]) name on name = oid::regclass::text`;
  return Object.fromEntries((await source(select, [tables])).map(({ name, writes }) => [String(name), Number(writes)]));
}

/** The rows ever written to each imported table. The application's sessions have reported theirs when they ended, at `stoppedMs`. */
export async function finalCounters({ survey, deadline }: Copy, source: Query, stoppedMs: number): Promise<Counters> {
  if (survey.version < 15) await pause(Math.max(0, stoppedMs + COLLECTOR_MS - deadline.clock.bootMs()), deadline);
  return readCounters(
    source,
    survey.tables.map(({ name }) => name),
  );
}

/** A cheap test for the alerts. It also counts writes that were rolled back, and misses TRUNCATE. */
export async function tablesWrittenTo(source: Query, { taken }: ImportRecord): Promise<readonly string[]> {
  const before = taken?.counters ?? {};
  const now = await readCounters(source, Object.keys(before));
  return Object.entries(before)
    .flatMap(([name, writes]) => ((now[name] ?? 0) > writes ? name : []))
    .toSorted();
}

/** The thorough test, which decodes all WAL since the finish and reads the unpublished tables. */
export async function lateWrites(source: Query, record: ImportRecord): Promise<readonly string[]> {
  const { name, signature, taken } = record;
  await writeMarker(source);
  return [
    ...(await changesAfter(source, name, taken?.lsn ?? '0/0').catch((error: unknown) => [
      `unknown, because the slot cannot be read (${reasonOf(error)})`,
    ])),
    ...changedObjects(await readChange(source, signature)).map((object) => `${object} (definition)`),
    ...(await changedTables(source, record)),
  ];
}

/** A finish that recorded no comparison may have skipped an unpublished table, and this is the last chance to say so. */
async function changedTables(
  source: Query,
  { name, request, signature, taken }: ImportRecord,
): Promise<readonly string[]> {
  const { checksums = {}, compared } = taken ?? {};
  const published = byKey(await publishedTables(source, name));
  const tables = (await readInventory(source)).filter(
    ({ kind, isBuiltIn, schema }) => kind === 'table' && !isBuiltIn && !signature.omittedSchemas.includes(schema),
  );
  const found: string[] = [];
  for (const table of tables) {
    const checksum = checksums[table.name];
    if (checksum !== undefined && checksum !== (await checksumsOf(source, table, request)).checksum)
      found.push(`${table.name} (other rows)`);
    if ((checksum ?? compared) === undefined && table.bytes > 0 && !published.has(table.key))
      found.push(`${table.name} (neither replicated nor copied by the finish)`);
  }
  return found;
}
