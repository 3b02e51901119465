// `kornakctl restore --table` on a cluster with backups, while clients write. The databases are those of real applications, each of
// which is installed once on a plain server.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { nodeMissing } from '../../../lab/applications/install.ts';
import { GRAPHILE_WORKER, PG_BOSS } from '../../../lab/applications/job-queues.ts';
import { PlainServer } from '../../../lab/applications/plain-server.ts';
import { VENDURE } from '../../../lab/applications/vendure.ts';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import { installedMissing } from '../../../lab/installed/cluster.ts';
import { DEBIAN_BIN_DIR, KORNAK } from '../../../src/local/cluster/product.ts';
import { launch } from '../../../src/local/process/launch.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { missingRows } from '../../../src/local/writer/missing-rows.ts';
import { backupsReady, HAS_PGBACKREST, killFeatureHost } from '../../support/backups.ts';
import { LONG_LEASE, shareCluster, startPair } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { valueAt, withQuery } from '../../support/lone-server.ts';
import { ctl, now, refusal } from '../../support/restores.ts';
import { definitionsOf, rowsOf } from '../../support/round-trip.ts';

/** The clients keep updating the `busy` tables, which have foreign keys to or from the dropped ones, or share a view with them. */
const CASES = [
  {
    application: VENDURE,
    dropped: ['product_variant', 'channel'],
    busy: ['product', 'stock_level', 'product_variant_price'],
  },
  { application: PG_BOSS, dropped: ['pgboss.queue'], busy: ['pgboss.job', 'pgboss.schedule'] },
  {
    application: GRAPHILE_WORKER,
    dropped: ['graphile_worker._private_jobs'],
    busy: ['graphile_worker._private_tasks'],
  },
].map((each) => ({ ...each, name: each.application.name }));

const ROWS: Readonly<Record<string, string>> = {
  pgboss: `select pgboss.create_queue('mail', '{"policy": "standard"}'); insert into pgboss.job (name) select 'mail' from generate_series(1, 100)`,
  graphileworker: "select graphile_worker.add_job('mail') from generate_series(1, 100)",
};

describe.skipIf(installedMissing() ?? nodeMissing() ?? !HAS_PGBACKREST)('restore --table', { timeout: 240_000 }, () => {
  let plain: PlainServer;
  let leader: TestMember;
  let replica: TestMember;
  const files = new Map<string, string>();

  const run = (program: string, ...args: readonly string[]): Promise<string> => {
    const { host, port, user, password } = leader.target;
    const env = { PGHOST: host, PGPORT: String(port), PGUSER: user, PGPASSWORD: password };
    return runChecked([join(DEBIAN_BIN_DIR, program), ...args], { env });
  };
  const sql = (database: string, statement: string): Promise<string> =>
    valueAt({ ...leader.target, database }, statement);
  const hasCopy = (): boolean => existsSync(`${replica.dataDir}.tables`);

  async function stateOf(database: string) {
    const { 'public.ledger': _, ...rows } = await rowsOf(leader, database, 'rm');
    return { rows, definitions: await definitionsOf({ run }, database) };
  }

  /** Each transaction locks the tables and their rows, without changing a value. Returns a function that stops it, and gives its ids. */
  function startClient(database: string, tables: readonly string[]): () => Promise<readonly unknown[]> {
    const stopped = new AbortController();
    const client = withQuery({ ...leader.target, database }, async (query) => {
      const ids: unknown[] = [];
      while (!stopped.signal.aborted) {
        await query('begin');
        for (const table of tables)
          await query(`lock table ${table} in row exclusive mode; select from ${table} limit 5 for key share`);
        const [row] = await query('insert into ledger default values returning id, pg_sleep(0.01)');
        await query('commit');
        ids.push(row?.['id']);
      }
      return ids;
    });
    const stop = (): Promise<readonly unknown[]> => {
      stopped.abort();
      return client;
    };
    onTestFinished(async () => void (await stop()));
    return stop;
  }

  beforeAll(async () => {
    plain = await PlainServer.create();
    for (const { application, name } of CASES) {
      await application.install(await plain.deploy(application));
      await plain.sql(ROWS[name] ?? '', name);
      files.set(name, await plain.dump(name));
    }
  }, 900_000);
  afterAll(() => plain.remove());

  shareCluster({ members: ['a', 'b'], dcs: { synchronous_mode: true, kornak: LONG_LEASE } }, async (cluster) => {
    await bootstrapWithBackups(cluster, { prefer_replica: false });
    ({ leader, replica } = await startPair(cluster));
    await backupsReady(leader);
    await ctl(leader, 'backup', 'create');
  });

  test.each(CASES)('brings back the tables of $name under load', async ({ name, dropped, busy }) => {
    await leader.sql(`create role ${name}`);
    await leader.sql(`create database ${name} owner ${name}`);
    await run('psql', '-Xq1', '--set=ON_ERROR_STOP=1', '-c', `set role ${name}`, '-f', files.get(name) ?? '', name);
    await sql(name, 'create table ledger (id serial primary key)');
    const before = await stateOf(name);
    const target = await now(leader);
    await sql(name, `drop table ${dropped.join(', ')} cascade`);
    const clients = [busy, busy, busy.toReversed()].map((tables) => startClient(name, tables));

    const tables = dropped.flatMap((table) => ['--table', table]);
    const output = await ctl(replica, 'restore', ...tables, '--database', name, '--to-time', target, '--force');

    const acknowledged = (await Promise.all(clients.map((stop) => stop()))).flat();
    const stored = await withQuery({ ...leader.target, database: name }, (query) => query('select id from ledger'));
    expect(acknowledged).not.toEqual([]);
    expect(
      missingRows(
        acknowledged,
        stored.map(({ id }) => id),
      ),
    ).toEqual([]);
    expect(await stateOf(name)).toEqual(before);
    expect(output).toMatch(
      /Sequences:.*100,000[^]*Space:[^]*Time:[^]*\(rows: [1-9][^]*Restored (table constraint|view)/,
    );
    expect(hasCopy()).toBe(false);
  });

  test('removes its copy after a wrong target and after a kill, and exits with 1 for a violated key', async () => {
    await leader.sql('create table orders (coupon_id int)');
    const tooEarly = await now(leader);
    await leader.sql(
      'create table coupons (id int primary key); alter table orders add foreign key (coupon_id) references coupons',
    );
    const target = await now(leader);
    await leader.sql('insert into coupons values (1); insert into orders values (1); drop table coupons cascade');
    const flags = ['--table', 'coupons', '--database', 'postgres', '--to-time'];
    expect(await refusal(replica, ...flags, tooEarly)).toBe('KN0328');
    expect(hasCopy()).toBe(false);

    await withQuery(leader.target, async (query) => {
      await query('begin; lock table orders in row exclusive mode');
      const command = KORNAK.ctl(replica.file, 'restore', '--force', ...flags, target);
      const tool = launch({ command, logFile: join(replica.dir, 'kornakctl.log'), orphanSignal: 'KILL' });
      const loading = "select from pg_stat_activity where application_name = 'psql' and wait_event = 'PgSleep'";
      await until('the restore waits for its lock', async () => (await leader.sql(loading)).length > 0, 120_000);
      tool.signal('SIGKILL');
      killFeatureHost(replica);
      await until('the copy is removed', () => !hasCopy(), 60_000);
      await until(
        'its session has ended',
        async () => (await leader.sql("select from pg_stat_activity where application_name = 'psql'")).length === 0,
      );
    });
    expect(await sql('postgres', "select to_regclass('coupons') as value")).toBe('null');

    const { code, stderr } = await replica.ctl('restore', '--force', ...flags, target);
    expect([code, stderr]).toEqual([1, expect.stringMatching(/KN0330[^]*orders_coupon_id_fkey/)]);
    expect(await sql('postgres', "select to_regclass('coupons') as value")).toBe('coupons');
  });
});
