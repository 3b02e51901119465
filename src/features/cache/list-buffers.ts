// Lists the pages in a primary's shared buffers.
import { setImmediate } from 'node:timers/promises';
import type { Layout } from '../checksums/layout.ts';
import type { Query } from '../feature.ts';
import type { ListedFile } from './api.ts';
import { encodePages } from './page-set.ts';

/** Beyond this, the files with the fewest pages are left out. */
export const FILES_MAX = 50_000;
/** The memory of the listing's session, as a share of `shared_buffers`. */
export const MEMORY_SHARE = 1 / 80;
const FETCH = { pages: 500_000, rows: 1_000 };
const FORKS = ['', '_fsm', '_vm'];
const TABLESPACES = { default: 1663, global: 1664 };

/** `work_mem` has room for a row for each buffer, which PostgreSQL 19 needs. Earlier versions use a small part of it. */
const SETTINGS = `SET LOCAL log_statement = none; SET LOCAL log_min_duration_statement = -1; SET LOCAL enable_sort = off;
  SET LOCAL pgaudit.log = none; SET LOCAL pg_stat_statements.track = none;
  SELECT set_config('work_mem', (pg_size_bytes(current_setting('shared_buffers')) * ${MEMORY_SHARE} / 1024 + 65536)::int::text, true)`;

/**
 * Declares the function of pg_buffercache for this transaction. The extension's view would copy all rows to a temporary file, and an
 * installed extension would be a requirement for every later failover, restore and upgrade.
 */
const FUNCTION = `CREATE FUNCTION pg_temp.buffers(OUT id int, OUT node oid, OUT space oid, OUT db oid, OUT fork int2,
    OUT block int8, OUT dirty bool, OUT uses int2, OUT pins int)
  RETURNS SETOF record LANGUAGE c AS '$libdir/pg_buffercache', 'pg_buffercache_pages'`;

const BUFFERS = 'SELECT (buffer).* FROM (SELECT pg_temp.buffers() AS buffer) buffers';

/** The most used files come first. `source` is a query with the function's columns. The caller must close the session after an error. */
export async function listBuffers(query: Query, layout: Layout, source = BUFFERS): Promise<readonly ListedFile[]> {
  const { pagesPerFile } = layout;
  await query(`BEGIN; ${SETTINGS}`);
  await query(`${FUNCTION}; DECLARE files NO SCROLL CURSOR FOR
    SELECT space, db, node, fork, block / ${pagesPerFile} AS segment, avg(uses) AS uses,
      encode(string_agg(int4send((block % ${pagesPerFile})::int), ''), 'base64') AS pages
    FROM (${source}) source WHERE fork < ${FORKS.length}
    GROUP BY 1, 2, 3, 4, 5 ORDER BY count(*) DESC LIMIT ${FILES_MAX}`);
  const found: { readonly file: ListedFile; readonly uses: number }[] = [];
  for (;;) {
    const largest = found.at(-1)?.file.count ?? pagesPerFile;
    const rows = await query(`FETCH ${Math.min(Math.ceil(FETCH.pages / largest), FETCH.rows)} FROM files`);
    if (rows.length === 0) break;
    for (const row of rows) {
      found.push({ file: fileOf(row, layout), uses: Number(row['uses']) });
      // This process also routes the clients.
      await setImmediate();
    }
  }
  await query('ROLLBACK');
  return found.toSorted((a, b) => b.uses - a.uses).map(({ file }) => file);
}

function fileOf(row: Record<string, unknown>, { versionDir }: Layout): ListedFile {
  const [space, db, node, fork = 0, segment] = ['space', 'db', 'node', 'fork', 'segment'].map((it) => Number(row[it]));
  const root = space === TABLESPACES.default ? 'base' : `pg_tblspc/${space}/${versionDir}`;
  const dir = space === TABLESPACES.global ? 'global' : `${root}/${db}`;
  const numbers = Buffer.from(String(row['pages']), 'base64');
  const pages = Array.from({ length: numbers.length / 4 }, (_, index) => numbers.readUInt32BE(4 * index));
  const path = `${dir}/${node}${FORKS[fork]}${segment === 0 ? '' : `.${segment}`}`;
  return { path, count: pages.length, pages: encodePages(pages) };
}
