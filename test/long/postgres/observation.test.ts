import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { holdWriters } from '../../support/hold-writers.ts';
import { LSN_ZERO, lsnFromText } from '../../../src/core/model/lsn.ts';
import { LocalServer } from '../../../src/postgres/local-server.ts';
import { Postmaster } from '../../../src/postgres/access/programs/postmaster.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually, sleep, withinBudget } from '../../support/real-clock.ts';

describe('observing a running server', () => {
  const bench = new PostgresBench();
  let a: PostgresMember;
  let b: PostgresMember;

  beforeAll(async () => {
    a = await bench.primary('a');
    b = await bench.standby('b', a);
    await a.sql('CREATE TABLE t (n int)');
  });
  afterAll(() => bench.close());

  const isProven = async (): Promise<boolean> => (await a.primaryStatus()).sync.checkpointerAgrees;

  test('a new agent finds the running server without reading its pid file, and without the programs', async () => {
    const running = (await a.server.observe(3_000)).postmaster;
    expect(running).toBeDefined();
    const unread = new Postmaster(a.options, () => undefined);
    expect(unread.find()).toEqual(running);
    unread.close();

    const programless = new LocalServer({ ...a.options, binDir: '/nowhere' });
    const { data, postmaster, health } = await programless.observe(3_000);
    programless.close();
    expect({ data: data.kind, postmaster, leftovers: health.leftovers }).toEqual({
      data: 'unreadable',
      postmaster: running,
      leftovers: 0,
    });
  });

  test('the checkpointer counts as having read the settings only once it was idle after the reload', async () => {
    await eventually('idle at first', isProven);
    await a.sql('INSERT INTO t SELECT generate_series(1, 300000)');
    const checkpointer = Number(
      (await a.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"))[0]?.['pid'],
    );
    const busy = await a.connect();
    process.kill(checkpointer, 'SIGSTOP');
    try {
      // A suspended checkpointer still shows the idle wait event, while the signal is pending.
      await a.server.applySettings({ ...SETTINGS, syncNames: '"b"' }, 3_000);
      await eventually('the new list is shown', async () => (await a.primaryStatus()).sync.names === '"b"');
      for (let look = 0; look < 5; look += 1) expect(await isProven()).toBe(false);
    } finally {
      process.kill(checkpointer, 'SIGCONT');
    }
    await eventually('proven', isProven);
    await busy.end();
  });

  test('a walsender counts as having read the settings only once it has, whatever its sync priority shows', async () => {
    const rowOfB = async () => (await a.primaryStatus()).senders.find(({ name }) => name === 'b');
    const hasRead = async (): Promise<boolean> => (await rowOfB())?.hasReadSettings === true;
    await a.server.applySettings({ ...SETTINGS, syncNames: 'ANY 1 (b,c)' }, 3_000);
    await eventually('read at first', hasRead);
    const walsender = Number((await a.sql('SELECT pid FROM pg_stat_replication'))[0]?.['pid']);
    process.kill(walsender, 'SIGSTOP');
    try {
      await a.server.applySettings({ ...SETTINGS, syncNames: 'ANY 2 (b,c)' }, 3_000);
      await eventually('the checkpointer has read it', async () => {
        return (await a.primaryStatus()).sync.names === 'ANY 2 (b,c)' && (await isProven());
      });
      for (let look = 0; look < 5; look += 1)
        expect(await rowOfB()).toMatchObject({ syncPriority: 1, hasReadSettings: false });
    } finally {
      process.kill(walsender, 'SIGCONT');
    }
    await eventually('read', hasRead);
    await a.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication WHERE application_name = 'b'");
    await eventually('one that started after the reload has read it, too', hasRead);
    await a.server.applySettings(SETTINGS, 3_000);
    await eventually('no list', async () => (await a.primaryStatus()).sync.names === '');
  });

  test('a constantly busy walsender is also seen to have read the settings', async () => {
    const client = await a.connect();
    await a.server.applySettings({ ...SETTINGS, syncNames: 'b' }, 3_000);
    const writer = { isOver: false };
    const writing = (async () => {
      await client.query('SET synchronous_commit = off');
      while (!writer.isOver) await client.query('INSERT INTO t SELECT generate_series(1, 20000)');
    })();
    try {
      for (const syncNames of ['ANY 1 (b,c)', 'ANY 1 (b)', 'ANY 1 (b,c)']) {
        await a.server.applySettings({ ...SETTINGS, syncNames }, 3_000);
        await eventually(`${syncNames} is read by all`, async () => {
          const { sync, senders } = await a.primaryStatus();
          return sync.names === syncNames && senders.length === 1 && senders.every((row) => row.hasReadSettings);
        });
      }
    } finally {
      writer.isOver = true;
      await writing;
    }
    await client.end();
    await a.server.applySettings(SETTINGS, 3_000);
    await eventually('no list', async () => (await a.primaryStatus()).sync.names === '');
  });

  test('the position reported with the proof covers every commit that did not wait for a standby', async () => {
    const checkpointer = Number(
      (await a.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"))[0]?.['pid'],
    );
    const client = await a.connect();
    for (let round = 0; round < 5; round += 1) {
      await a.server.applySettings(SETTINGS, 3_000);
      await eventually('no list', async () => (await a.primaryStatus()).sync.names === '' && (await isProven()));
      process.kill(checkpointer, 'SIGSTOP');
      await a.server.applySettings({ ...SETTINGS, syncNames: '"nobody"' }, 3_000);
      await eventually('the new list is shown', async () => (await a.primaryStatus()).sync.names === '"nobody"');
      let acknowledged = LSN_ZERO;
      const writer = { isOver: false };
      const writing = (async () => {
        while (!writer.isOver) {
          await client.query('INSERT INTO t VALUES (1)');
          const row = (await client.query<{ at: string }>('SELECT pg_current_wal_lsn()::text AS at')).rows[0];
          acknowledged = lsnFromText(row?.at ?? '') ?? acknowledged;
        }
      })();
      const looking = a.primaryStatus();
      await sleep(4 * (round + 1));
      process.kill(checkpointer, 'SIGCONT');
      let status = await looking;
      while (!status.sync.checkpointerAgrees) status = await a.primaryStatus();
      writer.isOver = true;
      expect(status.flushLsn >= acknowledged).toBe(true);
      await a.server.applySettings(SETTINGS, 3_000);
      await writing;
    }
    await client.end();
  });

  test('the reload stays unproven during an immediate checkpoint', async () => {
    await a.server.applySettings(SETTINGS, 3_000);
    await eventually('no list', async () => (await a.primaryStatus()).sync.names === '' && (await isProven()));
    const client = await a.connect();
    const held = await holdWriters(`${a.options.dataDir}/global/pg_control`);
    const checkpoint = client.query('CHECKPOINT');
    try {
      await held.waitedFor;
      await a.server.applySettings({ ...SETTINGS, syncNames: '"nobody"' }, 3_000);
      await eventually('it is shown', async () => (await a.primaryStatus()).sync.names === '"nobody"');
      for (let look = 0; look < 10; look += 1) expect(await isProven()).toBe(false);
    } finally {
      held.release();
    }
    await checkpoint;
    await client.end();
    await eventually('proven afterwards', isProven);
    await a.server.applySettings(SETTINGS, 3_000);
    await eventually('no list', async () => (await a.primaryStatus()).sync.names === '');
  });

  test('ALTER SYSTEM of synchronous_standby_names is removed only while the agent manages that setting', async () => {
    await a.sql('ALTER SYSTEM SET synchronous_standby_names = DEFAULT');
    await a.sql("ALTER SYSTEM SET synchronous_standby_names = ''");
    await a.server.applySettings({ ...SETTINGS, syncNames: '"b"' }, 3_000);
    await eventually('the agent’s value is in effect', async () => (await a.primaryStatus()).sync.names === '"b"');
    await a.server.applySettings(SETTINGS, 3_000);
    await eventually('no list', async () => (await a.primaryStatus()).sync.names === '');
    const client = await a.connect();
    await client.query("ALTER SYSTEM SET synchronous_standby_names = 'mine'");
    await a.server.applySettings({ ...SETTINGS, managesSync: false }, 3_000);
    await eventually('the user’s value stays in effect', async () => {
      return (await a.primaryStatus()).sync.names === 'mine';
    });
    await client.query('ALTER SYSTEM RESET synchronous_standby_names');
    await a.server.applySettings(SETTINGS, 3_000);
    await eventually('no list', async () => (await a.primaryStatus()).sync.names === '');
    await client.end();
  });

  test('a restarted standby does not know the end of its WAL until it has replayed it', async () => {
    const before = await b.standbyStatus();
    expect(before.replayedAll).toBe(true);
    await b.sql('SELECT pg_wal_replay_pause()');
    await eventually('paused', async () => (await b.standbyStatus()).replayPaused);
    await a.sql('INSERT INTO t SELECT generate_series(1, 50000)');
    const sent = await a.server.flushLsn(1_000);
    await eventually('b has received it', async () => (await b.standbyStatus()).receivedLsn >= (sent ?? 0n));
    const paused = await b.standbyStatus();
    expect(paused.replayedLsn < paused.receivedLsn).toBe(true);
    expect(paused.replayedAll).toBe(true);
    await b.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
    const delayed = { ...SETTINGS, parameters: { ...SETTINGS.parameters, recovery_min_apply_delay: '1h' } };
    await b.done({ kind: 'startStandby', follow: undefined, settings: delayed });
    const restarted = await b.standbyStatus();
    expect(restarted.replayedAll).toBe(false);
    expect(restarted.receivedLsn < paused.receivedLsn).toBe(true);
    await b.server.run(
      { kind: 'follow', follow: undefined, settings: SETTINGS },
      { mayPromote: () => Promise.resolve(false), progress: () => {}, isCancelled: () => false, onCancel: () => {} },
      performance.now() + 3_000,
    );
    await eventually('all is replayed', async () => (await b.standbyStatus()).replayedAll);
    expect((await b.standbyStatus()).receivedLsn >= paused.receivedLsn).toBe(true);
    await b.done({ kind: 'follow', follow: a.asTarget('b'), settings: SETTINGS });
    await b.streams();
  });

  test('a slot is reported with the connection that uses it', async () => {
    const status = await a.primaryStatus();
    expect(status.senders.map(({ name, slot }) => ({ name, slot }))).toEqual([{ name: 'b', slot: 'b' }]);
    expect(await a.server.dropSlot('absent', 1_000)).toMatchObject({ kind: 'done' });
    expect(await a.server.dropSlot('b', 1_000)).toMatchObject({ kind: 'failed' });
  });

  test('a frozen server is unknown within the budget, and known again afterwards', async () => {
    const { postmaster } = await a.observe();
    const backend = Number(
      (await a.sql("SELECT pid FROM pg_stat_activity WHERE application_name = 'Kornak heartbeat'"))[0]?.['pid'],
    );
    const pids = [postmaster?.pid ?? 0, backend];
    for (const pid of pids) process.kill(pid, 'SIGSTOP');
    const frozen = await withinBudget(300, (ms) => a.server.observe(ms));
    expect(frozen.sql.kind).toBe('unknown');
    expect(frozen.starting).toBe(false);
    for (const pid of pids) process.kill(pid, 'SIGCONT');
    await eventually('known again', async () => (await a.observe()).sql.kind === 'seen');
  });

  test('a lost connection is reported at once', async () => {
    await a.primaryStatus();
    a.changes.length = 0;
    await a.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'Kornak heartbeat'");
    await eventually('the loss is reported', () => a.changes.includes('the connection to the server was lost'));
    expect((await a.observe()).sql.kind).toBe('seen');
  });
});
