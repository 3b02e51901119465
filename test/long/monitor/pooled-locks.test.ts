// Doctor names a session advisory lock in the pool, and no other advisory lock.
import { Client } from 'pg';
import { assert, describe, expect, onTestFinished, test } from 'vitest';
import type { DriverClient } from '../../../lab/drivers/client.ts';
import { DriverLab } from '../../../lab/drivers/driver-lab.ts';
import { stalled } from '../../../lab/drivers/writer.ts';
import { installedMissing } from '../../../lab/installed/cluster.ts';
import { pooledLocks } from '../../../src/features/health/facts/pooled-locks.ts';
import { asSuperuser } from '../../../src/features/import/target.ts';
import { targetOn } from '../../support/imports.ts';
import { LoneServer } from '../../support/lone-server.ts';

test("finds a session's lock and none of a transaction, also in a connection that is never idle", async () => {
  const server = await LoneServer.start();
  const session = async (first: string, repeated?: string): Promise<number> => {
    const client = new Client({ ...server.target, user: 'postgres', database: 'postgres' });
    await client.on('error', () => undefined).connect();
    onTestFinished(() => void client.end());
    const { rows } = await client.query<{ pid: number }>('select pg_backend_pid() as pid');
    await client.query(first);
    if (repeated !== undefined)
      client
        .query(`do 'begin loop perform ${repeated}; perform pg_sleep(0.02); commit; end loop; end'`)
        .catch(() => undefined);
    return rows[0]?.pid ?? 0;
  };
  const pool = [
    await session('select pg_advisory_lock(-5000000000), pg_advisory_lock(-5000000001)'),
    await session('select pg_advisory_lock(-1, 2)', '1'),
    await session('select', 'pg_advisory_xact_lock(3)'),
    await session('select', 'pg_advisory_xact_lock_shared(4)'),
    await session('begin; select pg_advisory_xact_lock(5)'),
  ];
  await session('select pg_advisory_lock(6)');
  const found = await pooledLocks(
    { sql: ({ database }, work) => asSuperuser(targetOn(server), work, database) },
    (pids) =>
      Promise.resolve(pids.flatMap((pid) => (pool.includes(pid) ? { pid, user: 'postgres', router: 'a' } : []))),
  );
  expect(found).toMatchObject([
    { pid: pool[0], key: expect.stringMatching(/^-500000000[01]$/) as string },
    { pid: pool[1], key: '-1, 2', database: 'postgres', router: 'a' },
  ]);
});

describe.skipIf(installedMissing())('on the installed cluster', () => {
  test('doctor names the lock in the pool, and its command frees it without an error for any client', async () => {
    const lab = await DriverLab.create();
    onTestFinished(() => lab.remove());
    const primary = await lab.cluster.primary();
    const pooled = { driver: 'node-postgres', flags: ['--pooled'] } as const;
    // psql keeps its session. node-postgres would close it after 10 idle seconds, and release the lock.
    const [direct, migration, ...others] = await lab.connect([{ driver: 'psql' }, pooled, pooled, pooled]);
    assert(direct && migration);
    const findings = async () => {
      const report = JSON.parse(await primary.run('kornakctl doctor --json || true')) as {
        findings: { id: string; summary: string; commands: string[] }[];
      };
      return report.findings.filter(({ id }) => id === 'pooled-advisory-lock');
    };
    const locks = () =>
      primary.sql("SELECT string_agg(objid::text, ',' ORDER BY objid) FROM pg_locks WHERE locktype = 'advisory'");

    await direct.request('SELECT pg_try_advisory_lock(1)');
    expect(await findings()).toEqual([]);

    // The clients name their queries, which this PgBouncer may not support. They keep every server connection in use.
    const keepBusy = (client: DriverClient) =>
      lab.write(client, (id) => `INSERT INTO writes SELECT '${id}' FROM pg_sleep(0.05) RETURNING 1`, 0);
    const writers = others.map(keepBusy);
    await migration.request('SELECT pg_try_advisory_lock(42)');
    writers.push(keepBusy(migration));
    const [finding, ...more] = await findings();
    expect([finding?.summary, ...more]).toEqual([expect.stringContaining('lock (42)')]);

    await primary.run(finding?.commands.join(' && ') ?? 'false');
    await expect.poll(locks, { timeout: 30_000, message: 'only the direct session has a lock' }).toBe('1');
    expect(await stalled(writers)).toEqual([]);
    expect(writers.flatMap(({ errors }) => errors)).toEqual([]);
  }, 300_000);
});
