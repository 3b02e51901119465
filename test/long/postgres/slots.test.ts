// Replication slots on real servers: reporting, invalidating, advancing and copying them.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Job, ServerSettings } from '../../../src/core/model/job.ts';
import { lsnToText } from '../../../src/core/model/lsn.ts';
import type { Slot } from '../../../src/core/model/local-postgres.ts';
import { POSTGRES_ERRORS } from '../../../src/errors/postgres.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually } from '../../support/real-clock.ts';

const settings: ServerSettings = {
  ...SETTINGS,
  parameters: { ...SETTINGS.parameters, wal_level: 'logical', max_slot_wal_keep_size: '1MB', wal_keep_size: '0' },
  hotStandbyFeedback: true,
};
const DECO = { name: 'deco', database: 'postgres', plugin: 'test_decoding' } as const;

async function slotOf(member: PostgresMember, name: string): Promise<Slot | undefined> {
  const { sql } = await member.observe();
  return sql.kind === 'seen' ? sql.value.slots.find((slot) => slot.name === name) : undefined;
}

describe('slots', () => {
  const bench = new PostgresBench();
  let a: PostgresMember;
  let b: PostgresMember;
  const copying = (): Extract<Job, { kind: 'copySlots' }> => ({
    kind: 'copySlots',
    from: a.asTarget('b'),
    slots: [{ ...DECO, isThere: false }],
    follow: a.asTarget('b'),
    settings,
  });

  beforeAll(async () => {
    a = await bench.primary('a', settings);
    b = await bench.standby('b', a, settings);
  });
  afterAll(() => bench.close());

  test('a logical slot is created in the background while a transaction is running (known failure 59)', async () => {
    const client = await a.connect();
    await client.query('BEGIN; CREATE TABLE held (n int)');
    a.server.tendLogicalSlots([{ ...DECO, to: undefined }]);
    expect((await a.observe()).sql.kind).toBe('seen');
    expect((await slotOf(a, 'deco'))?.confirmedFlushLsn).toBeUndefined();
    await client.query('COMMIT');
    await client.end();
    await eventually('it is there', async () => (await slotOf(a, 'deco'))?.confirmedFlushLsn !== undefined);
    expect(await slotOf(a, 'deco')).toMatchObject({
      kind: 'logical',
      plugin: 'test_decoding',
      database: 'postgres',
      isLost: false,
    });
  });

  test('hot_standby_feedback is turned on when requested', async () => {
    expect(await b.sql('SHOW hot_standby_feedback')).toEqual([{ hot_standby_feedback: 'on' }]);
  });

  test('a slot that differs from its configuration is not copied, and the standby keeps running (known failure 65)', async () => {
    const started = (await b.standbyStatus()).startedAt;
    const job = { ...copying(), slots: [{ ...DECO, plugin: 'pgoutput', isThere: false }] } as Job;
    expect((await b.problem(job)).message).toContain("the leader's slot deco is for test_decoding in postgres");
    expect((await b.standbyStatus()).startedAt).toBe(started);
  });

  test('a copied slot advances, but not beyond the replayed position (known failure 23)', async () => {
    await b.done(copying());
    await b.streams();
    expect(readdirSync(join(b.options.dataDir, 'pg_replslot'))).toEqual(['deco']);
    const before = await slotOf(b, 'deco');
    expect(before).toMatchObject({ kind: 'logical', plugin: 'test_decoding', isLost: false });
    await a.sql('INSERT INTO held SELECT generate_series(1, 100)');
    const to = (await a.primaryStatus()).flushLsn;
    await eventually('b has it', async () => (await b.standbyStatus()).replayedLsn >= to);
    b.server.tendLogicalSlots([{ ...DECO, to }]);
    await eventually(
      'it moves',
      async () => ((await slotOf(b, 'deco'))?.confirmedFlushLsn ?? 0n) > (before?.confirmedFlushLsn ?? to),
    );
    expect((await slotOf(b, 'deco'))?.confirmedFlushLsn).toBeLessThanOrEqual(to);
  });

  test('a physical slot is advanced unless it is in use', async () => {
    const { flushLsn } = await a.primaryStatus();
    await b.server.createSlot('x', 3_000);
    expect(await a.server.advanceSlots({ b: flushLsn }, 3_000)).toMatchObject({ kind: 'done' });
    await a.sql('INSERT INTO held SELECT generate_series(1, 100)');
    const to = (await a.primaryStatus()).flushLsn;
    await eventually('b has it', async () => (await b.standbyStatus()).replayedLsn >= to);
    expect(await b.server.advanceSlots({ x: to }, 3_000)).toMatchObject({ kind: 'done' });
    expect((await slotOf(b, 'x'))?.restartLsn).toBe(to);
    expect(await b.server.dropSlot('x', 3_000)).toMatchObject({ kind: 'done' });
  });

  test('a slot that reserves no WAL is reported without a position (known failure 17)', async () => {
    await a.sql("SELECT pg_create_physical_replication_slot('idle')");
    expect(await slotOf(a, 'idle')).toMatchObject({ restartLsn: undefined, hasXmin: false, isLost: false });
    const { flushLsn } = await a.primaryStatus();
    expect(await a.server.advanceSlots({ idle: flushLsn }, 3_000)).toMatchObject({ kind: 'failed' });
  });

  test('a slot whose WAL is gone is reported as lost, and can be re-created (known failure 4)', async () => {
    await a.server.createSlot('gone', 3_000);
    const from = (await slotOf(a, 'gone'))?.restartLsn;
    expect(from === undefined ? '' : lsnToText(from)).toMatch(/^0\//);
    await eventually('its WAL is removed', async () => {
      await a.sql('INSERT INTO held VALUES (1)', 'SELECT pg_switch_wal()', 'CHECKPOINT');
      return (await slotOf(a, 'gone'))?.isLost === true;
    });
    expect(await a.server.dropSlot('gone', 3_000)).toMatchObject({ kind: 'done' });
    expect(await a.server.createSlot('gone', 3_000)).toMatchObject({ kind: 'done' });
    expect((await slotOf(a, 'gone'))?.isLost).toBe(false);
  });

  test('a copied slot whose WAL is gone is reported as broken or lost (known failure 38)', async () => {
    await eventually('b has forgotten the WAL of deco', async () => {
      await a.sql('INSERT INTO held VALUES (1)', 'SELECT pg_switch_wal()', 'CHECKPOINT');
      const to = (await b.standbyStatus()).replayedLsn;
      await b.sql('CHECKPOINT');
      b.server.tendLogicalSlots([{ ...DECO, to }]);
      const { brokenSlots } = await b.observe();
      return Object.hasOwn(brokenSlots ?? {}, 'deco') || (await slotOf(b, 'deco'))?.isLost === true;
    });
  });

  test('a broken slot is not copied again until the standby has the WAL that the leader’s slot needs', async () => {
    const started = (await b.standbyStatus()).startedAt;
    const job: Job = { ...copying(), slots: [{ ...DECO, isThere: true }] };
    expect((await b.problem(job)).message).toContain('the slot deco needs WAL');
    expect((await b.standbyStatus()).startedAt).toBe(started);
  });
});

describe('slots that cannot all be copied', () => {
  const bench = new PostgresBench();
  const few: ServerSettings = {
    ...SETTINGS,
    parameters: { ...SETTINGS.parameters, wal_level: 'logical', max_replication_slots: 5 },
  };
  let a: PostgresMember;
  let b: PostgresMember;
  const create = (name: string) => a.sql(`SELECT pg_create_logical_replication_slot('${name}', 'test_decoding')`);
  const copying = (...names: readonly string[]): Job => ({
    kind: 'copySlots',
    from: a.asTarget('b'),
    slots: names.map((name) => ({ ...DECO, name, isThere: false })),
    follow: a.asTarget('b'),
    settings: few,
  });

  beforeAll(async () => {
    a = await bench.primary('a', few);
    await create('early');
    b = await bench.standby('b', a, few);
    for (const name of ['one', 'two', 'three']) await create(name);
  });
  afterAll(() => bench.close());

  test('a slot that cannot be copied does not block the others', async () => {
    expect(await b.problem(copying('absent', 'one'))).toEqual(
      POSTGRES_ERRORS.slotsNotCopied({ detail: 'copied: one; the leader has no logical slot absent yet' }),
    );
    expect(await slotOf(b, 'one')).toMatchObject({ kind: 'logical' });
  });

  test('a first copy that lacks its WAL is made, and reported at once', async () => {
    expect((await b.problem(copying('early'))).message).toContain('the slot early needs WAL');
    expect(await slotOf(b, 'early')).toMatchObject({ kind: 'logical' });
  });

  test('no more slots are copied than the standby can start with', async () => {
    for (const name of ['x', 'y']) await b.server.createSlot(name, 3_000);
    expect((await b.problem(copying('two', 'three'))).message).toContain(
      'copied: two; there is no room for the slot three',
    );
    await b.streams();
  });
});
