import { expect, onTestFinished, test } from 'vitest';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf, describeVersions, SUPPORTED_VERSIONS } from '../../support/postgres-versions.ts';

/** With this many exclusive locks, hardly any catalog can still be locked without room in the table. */
const TABLES = 6_000;
const settings = {
  ...SETTINGS,
  parameters: { ...SETTINGS.parameters, wal_level: 'logical', max_locks_per_transaction: 256 },
};

describeVersions(SUPPORTED_VERSIONS, 'a full lock table on PostgreSQL %i', (version) => {
  test('keeps the agent neither from reading the status nor from proving its first reload', async () => {
    const bench = new PostgresBench();
    onTestFinished(() => bench.close());
    const options = { binDir: binDirOf(version) };
    const a = await bench.member('a', options);
    const b = await bench.member('b', options);
    await a.done({ kind: 'bootstrap', settings });
    await a.done({ kind: 'startPrimary', settings });
    await b.done({ kind: 'clone', from: a.asTarget(undefined), settings });
    await b.done({ kind: 'startStandby', follow: a.asTarget(undefined), settings });
    await b.streams();
    await a.sql("select pg_create_logical_replication_slot('feed', 'pgoutput')");
    await a.primaryStatus();
    const migration = await a.connect();
    await migration.query(`begin; do $$ begin for n in 1..${TABLES} loop execute format('create temp view v%s as select', n); end loop;
      end $$; savepoint filled`);
    await expect(
      migration.query('select count(pg_advisory_lock(n)) from generate_series(1, 1000000) n'),
    ).rejects.toMatchObject({ code: '53200' });

    // A session loses a reload that arrives within a statement, because checking the settings then needs a lock. So the leader
    // repeats it until the status has the new names.
    const reloaded = async () => {
      expect(await a.server.applySettings({ ...settings, syncNames: 'b' }, 5_000)).toEqual({ kind: 'done', facts: {} });
      return (await a.primaryStatus()).sync.names;
    };
    await expect.poll(reloaded, { timeout: 20_000, interval: 1_000 }).toBe('b');
    await expect
      .poll(() => a.primaryStatus(), { timeout: 20_000 })
      .toMatchObject({
        sync: { names: 'b', checkpointerAgrees: true },
        senders: [{ name: 'b', user: 'replicator', hasReadSettings: true }],
        slots: [{ name: 'feed', database: 'postgres' }],
      });
  });
});
