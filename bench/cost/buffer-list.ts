// What the list for cache warming costs with large shared buffers. The server has 1 GB of them, which are read once for each GB
// and given made-up pages. They are scattered over 2 TB, which is the case that compresses worst.
import { prepareCluster } from '../../lab/cluster/cluster.ts';
import { Redacted } from '../../src/core/model/redacted.ts';
import { listBuffers } from '../../src/features/cache/list-buffers.ts';
import { REST_FACTOR } from '../../src/features/cache/lister.ts';
import { pageCount } from '../../src/features/cache/page-set.ts';
import { readLayout } from '../../src/features/checksums/layout.ts';
import { sqlOn } from '../../src/features/host/run-sql.ts';
import { KORNAK } from '../../src/local/cluster/product.ts';
import { costOf } from './table-checks.ts';
import type { TablesOrder } from './tables.ts';

const SQL_MS = 300_000;

function scattered(gigabytes: number): string {
  return `SELECT 1663::oid AS space, 5::oid AS db, 16384::oid AS node, 0::int2 AS fork, 1::int2 AS uses,
      (hashint4(gigabyte * 131072 + (buffer).id) & 268435455)::int8 AS block
    FROM (SELECT gigabyte, pg_temp.buffers() AS buffer FROM generate_series(1, ${gigabytes}) gigabyte) buffers`;
}

export async function measureBufferList({ sizes, journal, say }: TablesOrder): Promise<void> {
  const cluster = await prepareCluster({ members: ['a'], parameters: { shared_buffers: '1GB', temp_file_limit: '0' } });
  try {
    cluster.startAll();
    const { target, dataDir } = await cluster.primary();
    const login = { username: target.user, password: new Redacted(target.password) };
    const sql = sqlOn({ host: target.host, port: target.port, database: 'postgres', login }, 'bench');
    const layout = await readLayout({ sql });
    for (const gigabytes of sizes) {
      let pages = 0;
      let listMB = 0;
      const cost = await costOf({ dataDir }, async () => {
        const files = await sql({ timeoutMs: SQL_MS }, (query) => listBuffers(query, layout, scattered(gigabytes)));
        pages = pageCount(files);
        listMB = files.reduce((sum, file) => sum + file.pages.length, 0) / 2 ** 20;
      });
      const percent = (100 * cost.usedMs) / (cost.tookMs * (1 + REST_FACTOR.usual));
      journal.add('buffer-list', KORNAK, { gigabytes, pages, listMB, ...cost });
      say(
        `${gigabytes} GB: ${pages} pages in ${listMB.toFixed(1)} MB; ${Math.round(cost.tookMs)} ms, with ${Math.round(cost.usedMs)} ms of CPU`,
      );
      say(`  ${percent.toFixed(2)}% of a core, if the list is renewed as often as it can be`);
    }
  } finally {
    await cluster.stop();
  }
}
