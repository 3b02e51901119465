// Members restart in the worst order. A member that is behind must not be promoted before those with more WAL return.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CountingWriter } from '../../../lab/writer/counting-writer.ts';
import { decides } from '../../support/decisions.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';

const LATE_MS = 60_000;

describe('after a total outage', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await prepareCluster();
    cluster.startAll();
  }, 120_000);
  afterAll(() => cluster.stop());

  /** A base backup also streams, so wait until every replica passes its health check. */
  async function healthyLeader(): Promise<TestMember> {
    const leader = await cluster.streaming();
    for (const member of cluster.others(leader))
      await until(`${member.name} serves`, async () => (await member.api('/replica')).status === 200, 60_000);
    return leader;
  }

  async function written(): Promise<CountingWriter> {
    const writer = new CountingWriter(cluster);
    await writer.start();
    await writer.acknowledges();
    return writer;
  }

  async function outage(): Promise<void> {
    await Promise.all(cluster.members.map((member) => member.killNode()));
  }

  test('without synchronous replication, members wait for the last leader, report that, and lose nothing', async () => {
    const last = await healthyLeader();
    const [better, worst] = cluster.others(last);
    if (better === undefined || worst === undefined) throw new Error('three members are needed');
    const writer = await written();
    await worst.freeze();
    await writer.acknowledges();
    await writer.stop();
    await outage();
    worst.start();
    expect(await decides(worst, 'V55', LATE_MS)).toContain(`for the last leader, ${last.name}:`);
    better.start();
    await decides(better, 'V55', LATE_MS);
    const plan = await cluster.ctl('recover', cluster.scope, '--plan', '--json');
    expect(plan.code).toBe(1);
    expect(JSON.parse(plan.stdout)).toMatchObject({
      winner: null,
      missing: last.name,
      fallback: { name: better.name },
    });
    last.start();
    // A replica with as much WAL as the last leader may also win.
    expect(await healthyLeader()).not.toBe(worst);
    expect(await worst.log()).toMatch(/Wal position of \w+ is ahead of my wal position/);
    expect(await writer.lost()).toEqual([]);
  }, 150_000);

  test('with synchronous replication, a voter takes over without the last leader', async () => {
    const last = await healthyLeader();
    await last.api('/config', { method: 'PATCH', body: { synchronous_mode: true } });
    await cluster.synchronous();
    const { json } = await last.api('/cluster');
    const roles = json['members'] as readonly { name: string; role: string }[];
    const voter = cluster.member(roles.find(({ role }) => role === 'sync_standby')?.name ?? '');
    const [outsider] = cluster.others(last).filter((member) => member !== voter);
    const writer = await written();
    await outsider?.freeze();
    await writer.acknowledges();
    await writer.stop();
    await outage();
    outsider?.start();
    if (outsider !== undefined)
      await decides(outsider, 'V65', LATE_MS).catch(async (error: unknown) => {
        throw new Error(await cluster.lastWords(), { cause: error });
      });
    voter.start();
    expect(await cluster.primary(60_000)).toBe(voter);
    expect(await writer.lost()).toEqual([]);
    last.start();
    await healthyLeader();
    expect(await writer.lost()).toEqual([]);
  }, 180_000);
});
