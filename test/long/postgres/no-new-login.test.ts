import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import type { ServerSettings } from '../../../src/core/model/job.ts';
import { childrenOf, isAlive } from '../../../src/system/process-table.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually } from '../../support/real-clock.ts';

const SMALL: ServerSettings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, max_connections: 25 } };
const REJECTING: ServerSettings = {
  ...SMALL,
  pgHba: ['local all all reject', 'host all all 127.0.0.1/32 reject', 'host replication all 127.0.0.1/32 trust'],
};
/** For the old primary, whose agent has to log in after a restart whatever the password is. */
const TRUSTING: ServerSettings = { ...SMALL, pgHba: ['host all all 127.0.0.1/32 trust'] };

function refusesLogin(member: PostgresMember): Promise<boolean> {
  return member.sql('SELECT 1').then(
    () => false,
    () => true,
  );
}

/** Opens connections, and keeps them, until the server refuses one. */
async function fill(member: PostgresMember): Promise<void> {
  const isRefused = (): Promise<boolean> =>
    member.connect().then(
      () => false,
      () => true,
    );
  await eventually('all connection slots are in use', isRefused);
}

async function agentBackend(member: PostgresMember) {
  const { postmaster } = await member.observe();
  const [row] = await member.sql("SELECT pid FROM pg_stat_activity WHERE application_name = 'Kornak heartbeat'");
  const backend = postmaster && childrenOf(postmaster, () => true).find(({ pid }) => pid === row?.['pid']);
  if (backend === undefined) throw new Error('the agent has no connection');
  return backend;
}

describe('failing over to a standby that accepts no new login', () => {
  let bench: PostgresBench;
  let a: PostgresMember;
  let b: PostgresMember;

  beforeEach(async () => {
    bench = new PostgresBench();
    a = await bench.primary('a', SMALL);
  });
  afterEach(() => bench.close());

  async function rejectLogins(): Promise<void> {
    await b.server.applySettings(REJECTING, 3_000);
    await eventually('pg_hba.conf rejects logins', () => refusesLogin(b));
  }

  /** Every step that the agent takes, up to the first synchronous standby of the new primary. */
  async function expectFailover(base: ServerSettings): Promise<void> {
    await a.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' });
    await b.done({ kind: 'cutOff', settings: base });
    expect(await b.standbyStatus()).toMatchObject({ timeline: 1, replayedAll: true, receiverRuns: false });

    const settings = { ...base, syncNames: 'a' };
    expect(await b.done({ kind: 'promote', term: 2, aboveTimeline: 1, settings })).toMatchObject({ timeline: 2 });
    await b.done({ kind: 'checkpoint' });
    expect(await b.server.createSlot('a', 3_000)).toMatchObject({ kind: 'done' });

    await a.done({ kind: 'startStandby', follow: b.asTarget('a'), settings: TRUSTING });
    await eventually('synchronous replication is in effect', async () => {
      const { sync, senders } = await b.primaryStatus();
      return sync.checkpointerAgrees && senders.length === 1 && senders[0]?.hasReadSettings === true;
    });
    expect((await b.primaryStatus()).sync).toMatchObject({ names: 'a', synchronousCommit: 'on' });
    expect((await b.observe()).health.server.silentSinceMs).toBeUndefined();
    b.restartAgent();
    expect((await b.observe()).data).toMatchObject({ control: { checkpointTimeline: 2 } });
  }

  test('max_connections is exhausted', async () => {
    b = await bench.standby('b', a, SMALL);
    await fill(b);
    await expectFailover(SMALL);
  });

  test('max_connections is exhausted and the agent has lost its connection', async () => {
    b = await bench.standby('b', a, SMALL);
    const backend = await agentBackend(b);
    process.kill(backend.pid, 'SIGTERM');
    await eventually('the connection is gone', () => !isAlive(backend));
    await fill(b);
    await expectFailover(SMALL);
  });

  test('pg_hba.conf rejects the superuser', async () => {
    b = await bench.standby('b', a, SMALL);
    await rejectLogins();
    await expectFailover(REJECTING);
  });

  test('the superuser password has changed', async () => {
    b = await bench.standby('b', a, SMALL);
    await a.sql("ALTER ROLE postgres PASSWORD 'rotated'");
    await eventually('the standby has the new password', () => refusesLogin(b));
    await expectFailover(SMALL);
  });

  test('the Unix socket has been removed', async () => {
    const sockets = bench.directory('sockets');
    const settings = { ...SMALL, parameters: { ...SMALL.parameters, unix_socket_directories: sockets } };
    b = await bench.member('b', { localHost: sockets });
    await b.done({ kind: 'clone', from: a.asTarget(undefined), settings });
    await b.done({ kind: 'startStandby', follow: a.asTarget(undefined), settings });
    await b.streams();
    rmSync(join(sockets, `.s.PGSQL.${b.options.port}`));
    await expectFailover(settings);
  });

  test('a slow answer does not cost the agent its only connection', async () => {
    b = await bench.standby('b', a, SMALL);
    const backend = await agentBackend(b);
    await rejectLogins();
    process.kill(backend.pid, 'SIGSTOP');
    expect((await b.server.observe(200)).sql.kind).toBe('unknown');
    process.kill(backend.pid, 'SIGCONT');
    await expectFailover(REJECTING);
  });
});

test('a statement that waits behind a stuck one runs on the connection that replaces it', async () => {
  const bench = new PostgresBench();
  onTestFinished(() => bench.close());
  const a = await bench.primary('a');
  process.kill((await agentBackend(a)).pid, 'SIGSTOP');
  const stuck = a.server.flushLsn(200);
  const queued = a.server.flushLsn(20_000);
  expect(await stuck).toBeUndefined();
  await eventually('the server answers on a new connection', async () => (await a.observe()).sql.kind === 'seen');
  expect(await queued).toBeDefined();
});
