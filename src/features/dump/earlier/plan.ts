// The plan that an operator confirms before tables are restored. Only the live database can be asked at that time.
import { MIB, MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import { DUMP_ERRORS } from '../../../errors/features/dump.ts';
import { Refusal } from '../../../system/refusal.ts';
import { recordAt } from '../../backup/records.ts';
import { localInstance } from '../../copies/instance.ts';
import type { Query } from '../../feature.ts';
import { ifAny } from '../../import/lists.ts';
import { usageError } from '../../restore/request.ts';
import { planPrivateCopy } from '../../restore/side-copy.ts';
import type { TablesPlan, TablesRequest } from '../../restore/tables.ts';
import { splitTableName } from '../request.ts';
import { findNamed } from '../table/entries.ts';
import { bytesOf, partsOf } from '../table/parts.ts';
import { type Context, withTools } from '../tools.ts';
import { destinationsOf, isTable, type Named, readPublished, readTables, shownNames } from './destinations.ts';
import { SEQUENCE_MARGIN } from './sequences.ts';

const LIVE_MS = 30_000;
/** Without a drill, these are guesses for a modest server. */
const COPY = { startMs: 5_000, bytesPerMs: (100 * MIB) / 1_000 };
const LOAD_MS_PER_GB = MINUTE_MS;

export async function planTables(context: Context, request: TablesRequest): Promise<TablesPlan> {
  const live = await checkLive(context, request);
  const copy = await planPrivateCopy(await localInstance(context, context.signal), request.source);
  const drill = recordAt(context.keysOf('backup'), 'state')?.last_successful_drill;
  return {
    database: request.database,
    copy,
    ...live,
    sequence_margin: SEQUENCE_MARGIN,
    copy_ms: Math.round(drill?.duration_ms ?? COPY.startMs + copy.backup.bytes / COPY.bytesPerMs),
    is_from_drill: drill !== undefined,
    load_ms_per_gb: LOAD_MS_PER_GB,
  };
}

/** Throws Refusal for what the live database shows to be impossible, which must not wait until the backup has been restored. */
export function checkLive(context: Context, request: TablesRequest): Promise<Pick<TablesPlan, 'tables' | 'notes'>> {
  const { database } = request;
  const signal = AbortSignal.any([context.signal, AbortSignal.timeout(LIVE_MS)]);
  return withTools(context, { activity: 'plan', signal, fills: [] }, async (tools) => {
    const found = await tools.sql(undefined, (query) =>
      query('SELECT FROM pg_database WHERE datname = $1', [database]),
    );
    if (found.length === 0) throw new Refusal(DUMP_ERRORS.noDatabase({ database }));
    return tools.sql(database, (query) => describeTables(query, request));
  });
}

async function describeTables(query: Query, request: TablesRequest): Promise<Pick<TablesPlan, 'tables' | 'notes'>> {
  const liveTables = await readTables(query);
  const schemas = (await query('SELECT nspname FROM pg_namespace')).map(({ nspname }) => String(nspname));
  const wanted = request.tables.map(({ name, ...rest }) => ({
    table: findNamed(liveTables, name) ?? goneTable(name, schemas, request.database),
    ...rest,
  }));
  const isPublished = await readPublished(query);
  const tables: TablesPlan['tables'][number][] = [];
  const notes: string[] = [];
  for (const destination of destinationsOf<Named>(wanted, liveTables, new Date())) {
    const { table, live, as } = destination;
    const shown = await shownNames(query, destination);
    const parts = live === undefined ? [] : await partsOf(query, live);
    const bytes = live === undefined ? null : await bytesOf(query, parts);
    tables.push({ ...shown, bytes, is_unlogged: as !== undefined && [table, ...parts].some(isPublished) });
    const namesakes = live === undefined ? liveTables.filter((it) => isTable(it) && it.name === table.name) : [];
    notes.push(
      ...ifAny(
        namesakes.map(({ schema }) => schema),
        (names) =>
          `These schemas have a table with the name of ${shown.table}: ${names}. To choose one, write SCHEMA.TABLE.`,
      ),
    );
  }
  return { tables, notes };
}

/** Reads the name as SQL would. */
function goneTable(text: string, schemas: readonly string[], database: string): Named {
  const folded = text.replaceAll(/"(?:[^"]|"")+"|[^"]+/g, (part) => (part.startsWith('"') ? part : part.toLowerCase()));
  const { schema = 'public', name } = splitTableName(folded, usageError);
  const found = [splitTableName(text, usageError).schema, schema].find((each) => schemas.includes(each ?? ''));
  if (found === undefined) throw new Refusal(DUMP_ERRORS.noSchema({ database, name: schema }));
  return { schema: found, name };
}
