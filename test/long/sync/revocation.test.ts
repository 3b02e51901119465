// The voters replace a silent synchronous leader without waiting for its lease (docs/internals/safety.md). The new leader's
// log shows whether they did.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CountingWriter } from '../../../lab/writer/counting-writer.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { patchConfig, syncKey } from '../../support/sync-cluster.ts';

const LEADER_TTL_S = 6;
const SOON_MS = 30_000;
const REVOKED = /is acquiring the leader lock from (\S+):/g;

async function logs(cluster: TestCluster): Promise<string> {
  return (await Promise.all(cluster.members.map((member) => member.log()))).join('\n');
}

/** The distinct revocations in the logs. */
async function revoked(cluster: TestCluster): Promise<readonly string[]> {
  const text = await logs(cluster);
  return [...new Set([...text.matchAll(REVOKED)].map(([line]) => line))];
}

async function count(cluster: TestCluster): Promise<number> {
  return [...(await logs(cluster)).matchAll(REVOKED)].length;
}

async function term(cluster: TestCluster): Promise<string> {
  return (
    (await cluster.storeDump())
      .split('\n')
      .find((line) => line.startsWith(`/service/${cluster.scope}/kornak/reign `)) ?? ''
  );
}

/** A newly started agent may have forgotten a failsafe grant, and does not vote for the length of a lease. */
const GRANT_EXPIRY_MS = (LEADER_TTL_S + 1) * 1_000;
let startedMs = 0;

function begin(...members: readonly TestMember[]): void {
  for (const member of members) member.start();
  startedMs = performance.now();
}

/** Waits until both standbys are in /sync and the leader sends heartbeats. */
async function healthyLeader(cluster: TestCluster): Promise<TestMember> {
  await until('forgotten failsafe grants have expired', () => performance.now() - startedMs > GRANT_EXPIRY_MS);
  const leader = await cluster.streaming();
  await until('/sync names both', async () => (await syncKey(cluster))?.sync_standby?.split(',').length === 2, 60_000);
  await until('their heartbeats run', async () => (await heartbeatOf(leader)).includes('"leads"'));
  return leader;
}

/** The first line of the heartbeat stream. */
async function heartbeatOf(member: TestMember): Promise<string> {
  const answer = await fetch(`http://127.0.0.1:${member.apiPort}/kornak/heartbeat`, {
    headers: await member.loginHeader(),
    signal: AbortSignal.timeout(5_000),
  });
  for await (const part of answer.body ?? []) return new TextDecoder().decode(part as Uint8Array);
  return '';
}

describe('a leader that goes silent', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await prepareCluster({
      dcs: { synchronous_mode: 'quorum', loop_wait: 2, kornak: { leader_ttl: LEADER_TTL_S } },
    });
    begin(...cluster.members);
    await healthyLeader(cluster);
  });
  afterAll(() => cluster.stop());

  /** Injects a fault into the leader, and checks that it is replaced by revocation without losing a commit. */
  async function isReplaced(
    strike: (leader: TestMember) => Promise<void>,
  ): Promise<{ old: TestMember; next: TestMember }> {
    const old = await healthyLeader(cluster);
    const before = await count(cluster);
    const writer = new CountingWriter(cluster);
    await writer.start();
    await strike(old);
    const next = await cluster.primary(SOON_MS, old).catch(async (error: unknown) => {
      throw new Error(`${String(error)}\n${await cluster.lastWords()}`, { cause: error });
    });
    await writer.acknowledges();
    expect(await next.log()).toContain(`is acquiring the leader lock from ${old.name}:`);
    expect(await count(cluster)).toBeGreaterThan(before);
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
    return { old, next };
  }

  test('a voter replaces a frozen leader, which is fenced when it thaws (quorum)', async () => {
    const { old } = await isReplaced((leader) => leader.freeze());
    await old.thaw();
    await until(
      'the old leader follows',
      async () => {
        const rows = await old.sql('select pg_is_in_recovery() as follows');
        return rows[0]?.['follows'] === true;
      },
      60_000,
    );
    expect((await logs(cluster)).match(/sends no heartbeat and its PostgreSQL does not answer/)).not.toBeNull();
  });

  test('a voter replaces a dead leader (quorum)', async () => {
    const { old } = await isReplaced((leader) => leader.killNode());
    begin(old);
  });

  test('F27: a switchover and a planned stop cause no revocation', async () => {
    const leader = await healthyLeader(cluster);
    const before = await revoked(cluster);
    const done = await leader.api('/switchover', { method: 'POST', body: { leader: leader.name } });
    expect(done.status).toBe(200);
    const next = await healthyLeader(cluster);
    expect(next).not.toBe(leader);
    next.signal('SIGTERM');
    await next.exited();
    await cluster.primary(30_000, next);
    begin(next);
    await healthyLeader(cluster);
    expect(await revoked(cluster)).toEqual(before);
  });

  test('F22: a silent leader is not revoked in maintenance mode', async () => {
    const leader = await healthyLeader(cluster);
    const before = await revoked(cluster);
    await patchConfig(leader, { pause: true });
    await until('everybody knows', async () => {
      const result = await Promise.all(cluster.members.map(async (each) => (await each.api('/patroni')).json['pause']));
      return result.every((pause) => pause === true);
    });
    const terms = await term(cluster);
    await leader.freeze();
    try {
      // Outside maintenance mode a voter would have acted by then.
      const [other] = cluster.others(leader);
      const sinceMs = performance.now();
      await until('time goes by', async () => {
        await other?.api('/patroni');
        return performance.now() - sinceMs > 4_000;
      });
      expect(await term(cluster)).toBe(terms);
    } finally {
      await leader.thaw();
    }
    await patchConfig(leader, { pause: null });
    await healthyLeader(cluster);
    expect(await revoked(cluster)).toEqual(before);
  });

  test('a frozen node with synchronous_mode on, and one that dies after that (priority)', async () => {
    const leader = await healthyLeader(cluster);
    await patchConfig(leader, { synchronous_mode: 'on', synchronous_node_count: 2 });
    await until('the quorum is 0', async () => (await syncKey(cluster))?.quorum === 0);
    const { old } = await isReplaced((each) => each.freeze());
    await old.thaw();
    const second = await isReplaced((each) => each.killNode());
    begin(second.old);
  });

  test('asynchronous: the lease decides', async () => {
    const leader = await healthyLeader(cluster);
    await patchConfig(leader, { synchronous_mode: 'off', kornak: { leader_ttl: 4 } });
    await until('/sync is deleted', async () => (await syncKey(cluster))?.leader === undefined);
    const before = await revoked(cluster);
    await leader.killNode();
    const next = await cluster.primary(60_000, leader);
    expect(await next.log()).toMatch(new RegExp(`the leader lock of ${leader.name} (has expired|is gone)`));
    expect(await revoked(cluster)).toEqual(before);
  });
});
