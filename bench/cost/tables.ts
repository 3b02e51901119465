// A cluster with many tables.
import { prepareCluster } from '../../lab/cluster/cluster.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import type { Journal } from '../journal.ts';

export interface TablesOrder {
  readonly sizes: readonly number[];
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

/** A transaction holds a lock for each table that it creates. */
const TABLES_PER_TRANSACTION = 500;
const BATCH_MS = 120_000;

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
