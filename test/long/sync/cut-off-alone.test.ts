// F25: while the leader renews its lease, a voter that cannot reach it must not revoke it, whether packets are dropped or
// connections refused. Once the leader has failed, the same voter acquires the lock.
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CountingWriter } from '../../../lab/writer/counting-writer.ts';
import { TcpProxy } from '../../../lab/network/tcp-proxy.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { settled } from '../../support/sync-cluster.ts';

/** Four times as long as a voter would take to suspect the leader. */
const CUT_MS = 5_000;

type Section = Readonly<Record<string, unknown>>;

/** Makes the other members connect to this member through proxies. */
async function behind(member: TestMember): Promise<{ readonly api: TcpProxy; readonly postgres: TcpProxy }> {
  const api = await TcpProxy.to(member.apiPort);
  const postgres = await TcpProxy.to(member.port);
  const file = JSON.parse(await readFile(member.file, 'utf8')) as { restapi: Section; postgresql: Section };
  const changed = {
    ...file,
    restapi: { ...file.restapi, connect_address: `127.0.0.1:${api.port}` },
    postgresql: { ...file.postgresql, connect_address: `127.0.0.1:${postgres.port}` },
  };
  await writeFile(member.file, JSON.stringify(changed), { mode: 0o600 });
  return { api, postgres };
}

describe('the only voter loses its connection to the leader', () => {
  let cluster: TestCluster;
  let leader: TestMember;
  let voter: TestMember;
  let way: { readonly api: TcpProxy; readonly postgres: TcpProxy };
  beforeAll(async () => {
    cluster = await prepareCluster({
      members: ['a', 'b'],
      // Strict mode keeps the voter in /sync throughout.
      dcs: { synchronous_mode: true, synchronous_mode_strict: true, loop_wait: 2, kornak: { leader_ttl: 6 } },
    });
    [leader, voter] = cluster.members as [TestMember, TestMember];
    way = await behind(leader);
    leader.start();
    await cluster.primary(90_000);
    voter.start();
    await cluster.streaming(1);
    await settled(cluster, leader, { voters: ['b'], quorum: 0, names: 'b' });
  });
  afterAll(async () => {
    way.api.close();
    way.postgres.close();
    await cluster.stop();
  });

  const term = async (): Promise<string | undefined> =>
    (await cluster.storeDump()).split('\n').find((line) => line.includes('/kornak/reign '));

  /** Checks that the term does not change while the connection is cut, and that the voter streams again afterwards. */
  async function outlasts(cut: () => Promise<void>): Promise<void> {
    const before = await term();
    await cut();
    const sinceMs = performance.now();
    await until('time goes by', async () => {
      await voter.api('/patroni');
      return performance.now() - sinceMs > CUT_MS;
    });
    expect(await term()).toBe(before);
    await way.api.heal();
    await way.postgres.heal();
    await cluster.streaming(1);
    expect(await voter.log()).not.toContain('event=leader.suspected');
    await settled(cluster, leader, { voters: ['b'], quorum: 0, names: 'b' });
  }

  test('dropped packets cause no failover', async () => {
    await outlasts(async () => {
      way.api.silence();
      way.postgres.silence();
      await Promise.resolve();
    });
  });

  test('refused and reset connections cause no failover', async () => {
    await outlasts(async () => {
      await way.api.refuse();
      await way.postgres.refuse();
    });
  });

  test("after the leader's agent dies, the voter takes over once the guard has killed PostgreSQL", async () => {
    const writer = new CountingWriter(cluster);
    await writer.start();
    await leader.killAgent();
    const next = await cluster.primary(60_000, leader).catch(async (error: unknown) => {
      throw new Error(`${String(error)}\n${await cluster.lastWords()}`, { cause: error });
    });
    expect(next).toBe(voter);
    expect(await voter.log()).toMatch(/b is acquiring the leader lock/);
    // In strict mode the new leader's commits block, because no standby is left.
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
  });
});
