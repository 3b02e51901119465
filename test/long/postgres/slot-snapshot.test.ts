// A slot that restarts amid open transactions needs PostgreSQL's saved snapshot, or decoding skips what commits until it has built one.
import { expect, onTestFinished, test } from 'vitest';
import type { ServerSettings } from '../../../src/core/model/job.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf, describeVersions } from '../../support/postgres-versions.ts';
import { eventually } from '../../support/real-clock.ts';

const settings: ServerSettings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, wal_level: 'logical' } };
const FEED = { name: 'feed', database: 'postgres', plugin: 'test_decoding', isThere: false } as const;

async function consume(member: PostgresMember): Promise<readonly number[]> {
  const rows = await member.sql("SELECT data FROM pg_logical_slot_get_changes('feed', NULL, NULL)");
  return rows.flatMap(({ data }) => /INSERT: n\[integer\]:(\d+)/.exec(String(data))?.slice(1).map(Number) ?? []);
}

describeVersions([13, 15, 17, 19], 'a copied slot on PostgreSQL %i', (version) => {
  test('misses no row if the standby is promoted before the slot has moved', async () => {
    const bench = new PostgresBench();
    onTestFinished(() => bench.close());
    const binDir = binDirOf(version);
    const a = await bench.member('a', { binDir });
    const b = await bench.member('b', { binDir });
    await a.done({ kind: 'bootstrap', settings });
    await a.done({ kind: 'startPrimary', settings });
    await a.server.createSlot('b', 5_000);
    const from = a.asTarget('b');
    await b.done({ kind: 'clone', from, settings });
    await b.done({ kind: 'startStandby', follow: from, settings });
    await a.sql('CREATE TABLE t (n int)', "SELECT pg_create_logical_replication_slot('feed', 'test_decoding')");
    const client = await a.connect();
    // Each checkpoint logs the open transaction, and the slot restarts at one of those records.
    for (const n of [1, 2, 3]) {
      await client.query(`COMMIT; BEGIN; INSERT INTO t VALUES (${n})`);
      await a.sql('CHECKPOINT');
      await consume(a);
    }
    const hasAll = async () => (await b.standbyStatus()).replayedLsn >= (await a.primaryStatus()).flushLsn;
    await eventually('b has the WAL of the slot', hasAll);
    await b.done({ kind: 'copySlots', from, slots: [FEED], follow: from, settings });
    await client.query('COMMIT; INSERT INTO t VALUES (4)');
    await client.end();
    await eventually('b has every row', hasAll);

    await b.done({ kind: 'cutOff', settings });
    await b.done({ kind: 'promote', term: 2, aboveTimeline: 1, settings });
    await b.sql('INSERT INTO t VALUES (5)');
    expect((await consume(b)).filter((n) => n >= 3)).toEqual([3, 4, 5]);
  });
});
