// The time of `kornakctl stats tables` in a database with many tables.
import { TABLE_SORTS } from '../../src/features/monitor/choices.ts';
import type { Stats } from '../../src/features/monitor/stats/stats.ts';
import { prepareCluster } from '../../lab/cluster/cluster.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { KORNAK } from '../../src/local/cluster/product.ts';
import { runChecked } from '../../src/local/process/run.ts';
import type { Journal } from '../journal.ts';
import { summarise, summaryToText } from '../summary.ts';

export interface TablesOrder {
  readonly sizes: readonly number[];
  readonly runs: number;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

/** A transaction holds a lock for each table that it creates. */
const TABLES_PER_TRANSACTION = 500;
const BATCH_MS = 120_000;

/** From the start of kornakctl until it exits. The first run also starts the feature host. */
export async function measureTables({ sizes, runs, journal, say }: TablesOrder): Promise<void> {
  for (const tables of sizes)
    await withTables(tables, 'int', async (primary) => {
      const timed = async (sort: string, isFirst = false): Promise<number> => {
        const fromMs = performance.now();
        const text = await runChecked(KORNAK.ctl(primary.file, 'stats', 'tables', '--json', '--sort', sort));
        const tookMs = performance.now() - fromMs;
        if ((JSON.parse(text) as Stats<'tables'>).table_count !== tables)
          throw new Error(`stats tables printed ${text}`);
        journal.add('tables', KORNAK, { tables, sort, isFirst, tookMs });
        return tookMs;
      };
      say(`${tables} tables, first request: ${summaryToText(summarise([await timed(TABLE_SORTS[0], true)]))}`);
      for (const sort of TABLE_SORTS)
        say(`${tables} tables, --sort ${sort}: ${await repeated(runs, () => timed(sort))}`);
    });
}

/** Runs `work` on the only member of a new cluster with that many tables. Autovacuum does not wake up in that time. */
export async function withTables(
  count: number,
  keyType: string,
  work: (primary: Member) => Promise<void>,
): Promise<void> {
  const parameters = { fsync: 'off', shared_buffers: '128MB', autovacuum: 'on', autovacuum_naptime: '1d' };
  const cluster = await prepareCluster({ members: ['a'], seed: true, parameters, dcs: { kornak: { leader_ttl: 20 } } });
  try {
    cluster.startAll();
    const primary = await cluster.primary(120_000);
    await createTables(primary, count, keyType);
    await work(primary);
  } finally {
    await cluster.stop();
  }
}

async function repeated(runs: number, timed: () => Promise<number>): Promise<string> {
  const times: number[] = [];
  while (times.length < runs) times.push(await timed());
  return summaryToText(summarise(times));
}

/** Each table has a primary key and a row. */
async function createTables(primary: Member, count: number, keyType: string): Promise<void> {
  const client = primary.client(BATCH_MS);
  await client.connect();
  try {
    for (let first = 0; first < count; first += TABLES_PER_TRANSACTION) {
      const numbers = Array.from({ length: Math.min(TABLES_PER_TRANSACTION, count - first) }, (_, at) => first + at);
      await client.query(
        numbers.map((n) => `create table t${n} (id ${keyType} primary key); insert into t${n} values (1)`).join(';'),
      );
    }
  } finally {
    await client.end();
  }
}
