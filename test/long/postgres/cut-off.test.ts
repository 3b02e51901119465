import { once } from 'node:events';
import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { POSTGRES_ERRORS } from '../../../src/errors/postgres.ts';
import { isAlive } from '../../../src/system/process-table.ts';
import { receiverProcesses } from '../../../src/postgres/access/processes/receiver-process.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually, sleep } from '../../support/real-clock.ts';

describe('stopping the WAL receiver', () => {
  const bench = new PostgresBench();
  let a: PostgresMember;
  let b: PostgresMember;

  beforeAll(async () => {
    a = await bench.primary('a');
    b = await bench.standby('b', a);
    await a.sql('CREATE TABLE t AS SELECT generate_series(1, 1000) AS n');
  });
  afterAll(() => bench.close());

  const postmasterOf = async (member: PostgresMember) => {
    const { postmaster } = await member.observe();
    if (postmaster === undefined) throw new Error('no postmaster');
    return postmaster;
  };
  const receivers = async () => receiverProcesses(await postmasterOf(b));
  const cutOff = { kind: 'cutOff', settings: SETTINGS } as const;
  const again = async (): Promise<void> => {
    await b.done({ kind: 'follow', follow: a.asTarget('b'), settings: SETTINGS });
    await b.streams();
  };

  test('the exit of a receiver is reported if no job has stopped it', async () => {
    await b.standbyStatus();
    b.changes.length = 0;
    for (const { pid } of await receivers()) process.kill(pid, 'SIGTERM');
    await eventually('the exit is reported', () => b.changes.includes('the WAL receiver exited'));
    await b.streams();
  });

  test('a streaming receiver exits, and stays away', async () => {
    await b.done(cutOff);
    expect(await receivers()).toEqual([]);
    await a.sql('INSERT INTO t VALUES (0)');
    await sleep(1_200); // Longer than wal_retrieve_retry_interval: it would be back by now.
    expect(await receivers()).toEqual([]);
  });

  test('settings written afterwards do not restart it', async () => {
    expect(
      await b.server.applySettings({ ...SETTINGS, parameters: { ...SETTINGS.parameters, work_mem: '5MB' } }, 3_000),
    ).toEqual({ kind: 'done', facts: {} });
    await eventually('the setting is in effect', async () => (await b.sql('SHOW work_mem'))[0]?.['work_mem'] === '5MB');
    expect(await receivers()).toEqual([]);
    expect((await b.standbyStatus()).upstream).toBeUndefined();
    await again();
    expect(await b.server.applySettings(SETTINGS, 3_000)).toEqual({ kind: 'done', facts: {} });
    expect((await b.standbyStatus()).upstream).toEqual({ host: '127.0.0.1', port: a.options.port });
  });

  test('keepUpstream keeps the upstream, unless the receiver was stopped or the member name differs', async () => {
    const stop = { kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'a test' } as const;
    const start = { kind: 'startStandby', follow: undefined, keepUpstream: true, settings: SETTINGS } as const;
    await b.done(stop);
    await b.done(start);
    await b.streams();
    expect((await b.standbyStatus()).receiver?.slot).toBe('b');
    await b.done(stop);
    const copied = await bench.member('copied', { dataDir: b.options.dataDir, stateDir: b.options.stateDir });
    await copied.done(start);
    expect((await copied.standbyStatus()).upstream).toBeUndefined();
    await copied.done(stop);
    await b.done(start);
    expect((await b.standbyStatus()).upstream).toBeUndefined();
    await again();
    await b.done(cutOff);
    await b.done(stop);
    await b.done(start);
    expect((await b.standbyStatus()).upstream).toBeUndefined();
    expect(await receivers()).toEqual([]);
    await again();
  });

  test('a receiver that is still connecting to a frozen upstream exits too', async () => {
    const frozen = await postmasterOf(a);
    process.kill(frozen.pid, 'SIGSTOP');
    try {
      for (const { pid } of await receivers()) process.kill(pid, 'SIGTERM');
      await eventually('a receiver connects', async () => {
        const status = await b.standbyStatus();
        return status.receiverRuns && status.receiver === undefined;
      });
      await b.done(cutOff);
      expect(await receivers()).toEqual([]);
    } finally {
      process.kill(frozen.pid, 'SIGCONT');
    }
    await sleep(300);
    expect((await a.primaryStatus()).senders).toEqual([]);
    await again();
  });

  test('a client that stalls in its handshake, as one on a dead machine does, is not taken for a receiver', async () => {
    const client = connect(b.options.port, '127.0.0.1');
    onTestFinished(() => void client.destroy());
    // The answer to a request for TLS shows that the backend has started.
    client.write(Buffer.from([0, 0, 0, 8, 4, 210, 22, 47]));
    await once(client, 'data');
    await b.done(cutOff);
    expect(client.readyState).toBe('open');
    await again();
  });

  test('the receiver exits although replay is waiting on a conflict', async () => {
    const reader = await b.connect();
    try {
      await b.sql("ALTER SYSTEM SET max_standby_streaming_delay = '-1'").catch(() => {});
      await b.server.applySettings(
        { ...SETTINGS, parameters: { ...SETTINGS.parameters, max_standby_streaming_delay: '-1' } },
        3_000,
      );
      await reader.query('BEGIN ISOLATION LEVEL REPEATABLE READ');
      await reader.query('SELECT count(*) FROM t');
      await a.sql('DELETE FROM t', 'VACUUM t', 'INSERT INTO t VALUES (1)');
      await eventually('replay waits', async () => {
        const rows = await b.sql("SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'startup'");
        return String(rows[0]?.['wait_event']).startsWith('RecoveryConflict');
      });
      const [receiver] = await receivers();
      await b.done(cutOff);
      expect(receiver === undefined || isAlive(receiver)).toBe(false);
      const before = await b.standbyStatus();
      expect(before.receivedLsn > before.replayedLsn).toBe(true);
      expect(before).toMatchObject({ timeline: 1, replayedAll: true });
      await a.sql('INSERT INTO t VALUES (2)');
      expect(await receivers()).toEqual([]);
      await reader.query('ROLLBACK');
      await eventually('replay reaches the end', async () => {
        const status = await b.standbyStatus();
        return status.replayedLsn === before.receivedLsn;
      });
      expect(await receivers()).toEqual([]);
    } finally {
      await reader.end();
    }
    await again();
  });

  test('it is not done before the startup process has read it, which would ask for a receiver again', async () => {
    const [startup] = (await b.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'")).map(({ pid }) =>
      Number(pid),
    );
    if (startup === undefined) throw new Error('no startup process');
    process.kill(startup, 'SIGSTOP');
    try {
      expect((await b.problem(cutOff, { withinMs: 800 })).code).toBe(POSTGRES_ERRORS.startupUnresponsive.code);
      expect(await receivers()).toHaveLength(1);
    } finally {
      process.kill(startup, 'SIGCONT');
    }
    await b.done(cutOff);
    expect(await receivers()).toEqual([]);
    await again();
  });

  test('a receiver that does not exit fails the job at its deadline', async () => {
    const [receiver] = await receivers();
    if (receiver === undefined) throw new Error('no receiver');
    process.kill(receiver.pid, 'SIGSTOP');
    try {
      expect(await b.problem(cutOff, { withinMs: 800 })).toEqual(
        POSTGRES_ERRORS.receiverDidNotStop({ pids: receiver.pid }),
      );
    } finally {
      process.kill(receiver.pid, 'SIGCONT');
    }
  });
});
