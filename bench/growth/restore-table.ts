// Takes a backup. Then brings back a dropped table with `restore --table`, and with a restore of the whole cluster, while a client writes.
import { setTimeout as sleep } from 'node:timers/promises';
import { bootstrapWithBackups } from '../../lab/backup/repository.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { BenchCluster } from '../cluster.ts';
import { type GrowthParts, record, timed, type Trial } from './trial.ts';

const SLOW_MS = 1_800_000;
const TARGET = 'before';
/** With its indexes. */
const ROWS_PER_MB = 4_000;
/** The dropped table has this share of the data. */
const SHARE = 0.1;
const PAUSE_MS = 10;
const SIZES =
  "select pg_database_size(current_database()) / 2 ^ 20 as all, pg_total_relation_size('coupons') / 2 ^ 20 as table";

export const RESTORE_TABLE_PARTS: GrowthParts = {
  'restore-table': { unit: 'MB of data', sizes: [500], measure },
};

async function measure(trial: Trial): Promise<void> {
  const dcs = { kornak: { leader_ttl: 20 } };
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'off', members: 2, etcdMembers: 1, dcs });
  try {
    await bootstrapWithBackups(cluster);
    cluster.startAll();
    const leader = await cluster.ready();
    const rows = await fill(leader, trial.size);
    const [sizes = {}] = await leader.sql(SIZES);
    record(trial, 'sizes', { databaseMB: Number(sizes['all']), tableMB: Number(sizes['table']) });
    await timed(trial, 'full backup', () => kornakctl(leader, 'backup', 'create'));
    await leader.sql(`select pg_create_restore_point('${TARGET}')`);
    const timeRestore = async (step: string, ...flags: readonly string[]): Promise<void> => {
      await leader.sql('drop table coupons cascade');
      const figures = await whileWriting(leader, () =>
        kornakctl(leader, 'restore', '--force', '--to-name', TARGET, ...flags),
      );
      const [found] = await leader.sql('select count(*)::int from coupons', [], SLOW_MS);
      if (found?.['count'] !== rows) throw new Error(`${step}: the table lacks rows`);
      record(trial, step, figures);
    };
    for (let run = 0; run < trial.runs; run += 1)
      await timeRestore('one table', '--table', 'coupons', '--database', 'postgres');
    await timeRestore('whole cluster');
  } finally {
    await cluster.stop();
  }
}

function kornakctl(member: Member, ...args: readonly string[]): Promise<string> {
  return runChecked(member.product.ctl(member.file, ...args), { timeoutMs: SLOW_MS });
}

/** Returns the number of coupons. */
async function fill(leader: Member, sizeMb: number): Promise<number> {
  const rows = Math.round(sizeMb * SHARE * ROWS_PER_MB);
  const note = 'repeat(md5(n::text), 6)';
  await leader.sql(
    `create table coupons (id serial primary key, note text); create table orders (id serial primary key, coupon_id int, note text);
    insert into coupons (note) select ${note} from generate_series(1, ${rows}) n;
    insert into orders (coupon_id, note) select n % ${rows} + 1, ${note} from generate_series(1, ${sizeMb * ROWS_PER_MB - rows}) n;
    alter table orders add foreign key (coupon_id) references coupons; create view used as select coupon_id from orders join coupons c on c.id = coupon_id`,
    [],
    SLOW_MS,
  );
  await leader.sql('vacuum (freeze, analyze)', [], SLOW_MS);
  await until('backups are ready', async () => (await leader.api('/kornak/backup/backups')).status === 200, SLOW_MS);
  return rows;
}

/** `gapMs` is the longest time between two commits of a client that inserts orders. */
async function whileWriting(
  leader: Member,
  work: () => Promise<unknown>,
): Promise<{ commandMs: number; gapMs: number }> {
  const ended = new AbortController();
  const startMs = performance.now();
  const write = async (): Promise<number> => {
    let lastMs = startMs;
    let gapMs = 0;
    while (!ended.signal.aborted) {
      const rows = await leader.sql('insert into orders (coupon_id) values (1) returning id').catch(() => []);
      gapMs = Math.max(gapMs, performance.now() - lastMs);
      if (rows.length > 0) lastMs = performance.now();
      await sleep(PAUSE_MS);
    }
    return gapMs;
  };
  const duration = work().then(() => performance.now() - startMs);
  const [commandMs, gapMs] = await Promise.all([duration.finally(() => ended.abort()), write()]);
  return { commandMs, gapMs };
}
