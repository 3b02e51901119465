// A planned stop with a standby that confirms nothing. PostgreSQL alone would wait for wal_sender_timeout, which is off here.
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import type { AwaitedStandbys } from '../../../src/core/model/job.ts';
import { signalPid } from '../../../src/local/process/processes.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually } from '../../support/real-clock.ts';

const bench = new PostgresBench();
let primary: PostgresMember;
let standby: PostgresMember;

beforeAll(async () => {
  primary = await bench.primary('a');
  await primary.sql(
    'ALTER SYSTEM SET wal_sender_timeout = 0',
    'ALTER SYSTEM SET wal_retrieve_retry_interval = 100',
    'SELECT pg_reload_conf()',
  );
  standby = await bench.standby('b', primary);
});
afterAll(() => bench.close());
beforeEach(async () => {
  if ((await primary.observe()).postmaster === undefined)
    await primary.done({ kind: 'startPrimary', settings: SETTINGS });
  await eventually('b streams', async () => (await primary.primaryStatus()).senders[0]?.state === 'streaming');
});

async function freeze(member: PostgresMember, type: string, forMs = 200_000): Promise<void> {
  const [row] = await member.sql(`SELECT pid FROM pg_stat_activity WHERE backend_type = '${type}'`);
  const pid = Number(row?.['pid']);
  signalPid(pid, 'SIGSTOP');
  const timer = setTimeout(() => signalPid(pid, 'SIGCONT'), forMs);
  onTestFinished(() => {
    clearTimeout(timer);
    signalPid(pid, 'SIGCONT');
  });
}

/** A server that had to be killed has no shutdown checkpoint. */
async function stopCleanly(awaits: AwaitedStandbys): Promise<bigint> {
  const { shutdownLsn } = await primary.done({
    kind: 'stop',
    mode: 'fast',
    checkpointFirst: false,
    leavesArchiver: true,
    awaits,
    why: 'test',
  });
  if (shutdownLsn === undefined) throw new Error('the shutdown was not clean');
  return shutdownLsn;
}

const fillSocket = () => primary.sql("SELECT pg_logical_emit_message(true, 'test', repeat('x', 48 << 20))");

test.for([{ names: ['other'] }, { names: ['b'], idleMs: 1_000 }])(
  'a frozen standby is disconnected: %o',
  async (awaits) => {
    await freeze(standby, 'walreceiver');
    await fillSocket();
    expect(await stopCleanly(awaits)).toBeGreaterThan((await standby.standbyStatus()).receivedLsn);
  },
);

test('an awaited standby gets the shutdown checkpoint after a pause', async () => {
  await freeze(standby, 'walreceiver', 3_000);
  await fillSocket();
  expect(await stopCleanly({ names: ['B'] })).toBeLessThan((await standby.standbyStatus()).receivedLsn);
});

test('a healthy standby stays connected while the shutdown waits for another process', async () => {
  await freeze(primary, 'background writer', 2_000);
  expect(await stopCleanly({ names: [] })).toBeLessThan((await standby.standbyStatus()).receivedLsn);
});

test('a switchover leaves a used WAL segment before the shutdown, but not a nearly empty one', async () => {
  const offsetAfter = async (megabytes: number): Promise<bigint> => {
    await primary.sql(
      'SELECT pg_switch_wal()',
      `SELECT pg_logical_emit_message(true, 'test', repeat('x', ${megabytes} << 20))`,
    );
    const { shutdownLsn = -1n } = await primary.done({
      kind: 'stop',
      mode: 'fast',
      checkpointFirst: false,
      switchesWal: true,
      why: 'test',
    });
    await primary.done({ kind: 'startPrimary', settings: SETTINGS });
    return (shutdownLsn >> 20n) % 16n;
  };
  expect([await offsetAfter(8), await offsetAfter(1)]).toEqual([0n, 1n]);
});
