// etcd outages in a real cluster. Failsafe mode is on by default in clusters that Kornak bootstraps.
import { readdir, readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { CountingWriter } from '../../../lab/writer/counting-writer.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { sleep } from '../../support/real-clock.ts';

/** In seconds. Long enough for a killed agent to restart on a busy machine. */
const LEADER_TTL = 12;
/** Longer than both the leader lease and a failsafe grant. */
const OUTAGE_MS = 15_000;
/** Longer than any failsafe grant given before a promotion. */
const GRANTED_MS = 14_000;
const REPORTED_MS = 20_000;

const isActive = async (member: TestMember): Promise<boolean> =>
  (await member.api('/patroni')).json['failsafe_mode_is_active'] === true;

const readsOnly = async (member: TestMember): Promise<boolean> => {
  const rows = await member.sql('select pg_is_in_recovery() as reads').catch(() => [{ reads: undefined }]);
  return rows[0]?.['reads'] === true;
};

const timelineOf = async (member: TestMember): Promise<unknown> =>
  (await member.sql('select timeline_id from pg_control_checkpoint()'))[0]?.['timeline_id'];

describe('three members', () => {
  let cluster: TestCluster;
  let writer: CountingWriter;

  beforeAll(async () => {
    cluster = await prepareCluster({ dcs: { synchronous_mode: true, kornak: { leader_ttl: LEADER_TTL } } });
    writer = new CountingWriter(cluster);
    cluster.startAll();
    await cluster.streaming();
    await cluster.synchronous();
  });
  afterAll(() => cluster.stop());
  // A failed test must not leave etcd down, or its writer running, for the next one.
  afterEach(() => Promise.all([cluster.etcd.heal(), writer.stop()]));

  const etcd = () => {
    const [member] = cluster.etcd.members;
    if (member === undefined) throw new Error('no etcd');
    return member;
  };

  async function synchronousStandby(leader: TestMember): Promise<TestMember> {
    const [row] = await leader.sql(
      "select application_name as name from pg_stat_replication where sync_state = 'sync'",
    );
    return cluster.member(String(row?.['name']));
  }

  async function failsafeIsActive(): Promise<void> {
    for (const member of cluster.members)
      await until(`${member.name} says that failsafe mode is active`, () => isActive(member), REPORTED_MS);
  }

  async function back(): Promise<void> {
    await cluster.etcd.heal();
    await cluster.streaming();
    await cluster.synchronous();
    for (const member of cluster.members)
      await until(`${member.name} is done with failsafe mode`, async () => !(await isActive(member)));
  }

  test('it is on by default, and every member is in /failsafe (F1, F4)', async () => {
    const leader = await cluster.streaming();
    expect((await leader.api('/config')).json).toMatchObject({ failsafe_mode: true });
    const expected = Object.fromEntries(
      cluster.members.map(({ name, apiPort }) => [name, `http://127.0.0.1:${apiPort}/patroni`]),
    );
    for (const member of cluster.members)
      await until(`${member.name} returns the /failsafe list`, async () => {
        const { status, json } = await member.api('/failsafe');
        return status === 200 && JSON.stringify(json) === JSON.stringify(expected);
      });
    expect(await leader.api('/failsafe', { method: 'POST', body: { name: 'x' } })).toMatchObject({
      status: 500,
      text: 'Running as a leader',
    });
  });

  test.each<[string, () => void | Promise<void>]>([
    ['frozen: all endpoints silent, the watch looks alive (known failure 66)', () => etcd().freeze()],
    ['killed: connections refused (F10) (known failure 15) (known failure 80)', () => etcd().kill()],
  ])('etcd is %s: the primary keeps running, and no write is lost', async (_, take) => {
    const leader = await cluster.streaming();
    const timeline = await timelineOf(leader);
    writer = new CountingWriter(cluster);
    await writer.start();
    await take();
    await failsafeIsActive();
    expect((await leader.api('/primary')).status).toBe(200);
    expect((await leader.api('/failsafe')).status).toBe(200);
    await sleep(OUTAGE_MS);
    await writer.acknowledges();
    expect(await leader.api('/patroni')).toMatchObject({ status: 200, json: { role: 'primary' } });
    await back();
    await writer.acknowledges();
    await writer.stop();
    expect(await cluster.streaming()).toBe(leader);
    expect(await timelineOf(leader)).toBe(timeline);
    expect(await writer.lost()).toEqual([]);
    expect(await leader.log()).not.toContain('event=postgres.fenced');
  });

  test('the primary keeps running when etcd revokes its lease early, as a thawed etcd leader can', async () => {
    const leader = await cluster.streaming();
    const started = 'select pg_postmaster_start_time()::text';
    const before = await leader.sql(started);
    const post = (path: string, body: object): Promise<Response> =>
      fetch(`${cluster.etcd.endpoints[0]}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
    const lease = async (): Promise<string | undefined> => {
      const answer = await post('kv/range', { key: btoa(`/service/${cluster.scope}/leader`) });
      return ((await answer.json()) as { kvs?: { lease: string }[] }).kvs?.[0]?.lease;
    };
    expect((await post('lease/revoke', { ID: await lease() })).status).toBe(200);
    await until('the leader key exists again', lease);
    await leader.sql('create table after_the_lease ()');
    await back();
    expect(await leader.sql(started)).toEqual(before);
  });

  test('a failsafe grant is saved, and a replica that restarts during the outage streams and acknowledges commits again', async () => {
    const leader = await cluster.streaming();
    const replica = await synchronousStandby(leader);
    writer = new CountingWriter(cluster);
    await writer.start();
    await etcd().kill();
    await failsafeIsActive();
    const names = await readdir(replica.dir, { recursive: true });
    const file = names.find((name) => basename(name) === 'promises.json') ?? 'no promises.json';
    expect(JSON.parse(await readFile(join(replica.dir, file), 'utf8'))).toMatchObject({
      promises: [{ leader: leader.name }],
    });
    await replica.killAgent();
    await replica.killPostgres();
    replica.start();
    await until('it streams from the leader again', async () => {
      const rows = await replica.sql('select sender_port from pg_stat_wal_receiver where status = $1', ['streaming']);
      return rows[0]?.['sender_port'] === leader.port;
    });
    // Commits wait for this standby, so none would succeed without it until etcd returns.
    await writer.acknowledges();
    expect((await leader.api('/primary')).status).toBe(200);
    await back();
    await writer.acknowledges();
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
  });

  test('a replica fails during an etcd outage: the primary is demoted and serves reads (F6) (known failure 69)', async () => {
    const leader = await cluster.streaming();
    const [replica] = cluster.others(leader);
    if (replica === undefined) throw new Error('no replica');
    writer = new CountingWriter(cluster);
    await writer.start();
    await etcd().kill();
    await failsafeIsActive();
    await replica.killNode();
    await until(
      'the primary accepts no writes any more',
      async () => (await leader.api('/primary')).status === 503,
      20_000,
    );
    await until('it serves reads', () => readsOnly(leader));
    replica.start();
    await back();
    await writer.acknowledges();
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
  });

  test('the leader fails during an etcd outage: a listed replica takes over and stays the leader (F7) (known failure 48)', async () => {
    const leader = await cluster.streaming();
    writer = new CountingWriter(cluster);
    await writer.start();
    await etcd().kill();
    await failsafeIsActive();
    const logSizes = new Map<TestMember, number>();
    for (const member of cluster.members) logSizes.set(member, (await member.log()).length);
    await leader.killNode();
    await cluster.etcd.heal();
    const winner = await cluster.primary(40_000, leader);
    await writer.acknowledges();
    await sleep(GRANTED_MS);
    await writer.acknowledges();
    expect(await cluster.primary(5_000, leader)).toBe(winner);
    expect((await winner.log()).slice(logSizes.get(winner))).not.toContain('event=postgres.fenced');
    leader.start();
    await back();
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
  });
});
