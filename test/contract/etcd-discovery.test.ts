// Discovers members of a real etcd that are not configured, from its member list and from a DNS server on loopback.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { followMembers } from '../../src/agent/etcd-members.ts';
import { srvEndpoints, withMembers } from '../../src/store/discovery.ts';
import { EtcdStore } from '../../src/store/etcd-store.ts';
import { type EtcdCluster, startEtcd } from '../../src/local/etcd/etcd-cluster.ts';
import { freePorts } from '../../src/local/network/ports.ts';
import { realClock as clock } from '../support/real-clock.ts';

const budget = { budgetMs: 15_000 };
let etcd: EtcdCluster;
let store: EtcdStore;
beforeAll(async () => {
  etcd = await startEtcd({ size: 3 });
  store = new EtcdStore({ endpoints: etcd.endpoints.slice(0, 1), clock });
});
afterAll(async () => {
  store.close();
  await etcd.stop();
});

const labels = (name: string): Buffer =>
  Buffer.concat([...name.split('.'), ''].map((label) => Buffer.from([label.length, ...Buffer.from(label)])));

/** Resolves with a DNS server that has one SRV record, for a port on localhost, for each of these services. */
async function lookedUp(ports: Readonly<Record<string, number>>, suffix?: string): Promise<readonly string[]> {
  const socket = createSocket('udp4', (query, from) => {
    const question = query.subarray(12, query.indexOf(0, 12) + 5);
    const port = Object.entries(ports).find(
      ([service]) => question.indexOf(labels(`${service}._tcp.db.test`)) === 0,
    )?.[1];
    const target = labels('localhost');
    const record =
      port === undefined
        ? []
        : [0xc0, 12, 0, 33, 0, 1, 0, 0, 0, 0, 0, 6 + target.length, 0, 0, 0, 0, port >> 8, port & 255, ...target];
    const header = [...query.subarray(0, 2), 0x81, 0x80, 0, 1, 0, Number(port !== undefined), 0, 0, 0, 0];
    socket.send(Buffer.from([...header, ...question, ...record]), from.port, from.address);
  }).bind(0, '127.0.0.1');
  onTestFinished(() => void socket.close());
  await once(socket, 'listening');
  return srvEndpoints({ domain: 'db.test', suffix, clock, servers: [`127.0.0.1:${socket.address().port}`] });
}

test('the first service that has records is used, with TLS if its name says so', async () => {
  expect(await lookedUp({ '_etcd-client': 1, _etcd: 2 })).toEqual(['http://localhost:1']);
  expect(await lookedUp({ '_etcd-client': 1, '_etcd-ssl-pg': 3 }, 'pg')).toEqual(['https://localhost:3']);
  expect(await lookedUp({})).toEqual([]);
});

test('an SRV record for the peer port leads to the client URLs', async () => {
  const [member] = (await store.members(budget)) as readonly { readonly peerURLs: readonly string[] }[];
  const found = await lookedUp({ '_etcd-server': Number(new URL(member?.peerURLs[0] ?? '').port) });
  expect(found.toSorted()).toEqual(etcd.endpoints.toSorted());
});

test.each(['https://127.0.0.1:1', 'http://etcd.test:1'])(
  'plain loopback addresses are not added to %s',
  async (known) => {
    expect(withMembers([known], await store.members(budget), [])).toEqual([known]);
  },
);

/** A store that follows the membership, starting from `endpoints`. */
function following(endpoints: readonly string[]) {
  const follower = new EtcdStore({ endpoints, clock });
  const chosen = vi.spyOn(follower, 'useEndpoints');
  const warnings: string[] = [];
  let isOver = false;
  onTestFinished(() => {
    isOver = true;
    follower.close();
  });
  const unset = {
    srv: undefined,
    srvSuffix: undefined,
    username: undefined,
    password: undefined,
    versionPrefix: undefined,
  };
  void followMembers({
    store: follower,
    etcd: { ...unset, caFile: undefined, certFile: undefined, keyFile: undefined, endpoints, isFixed: false },
    clock,
    log: { log: (_, text) => void warnings.push(text) },
    isOver: () => isOver,
    everyMs: 50,
  });
  return { follower, warnings, inUse: () => chosen.mock.lastCall?.[0].toSorted() };
}

const patience = { timeout: 20_000 };

test('members that are configured under other names are not added again', async () => {
  const names = etcd.endpoints.map((endpoint) => endpoint.replace('127.0.0.1', 'localhost'));
  await expect.poll(following(names).inUse, patience).toEqual(names.toSorted());
});

test('members are found although the configuration lists as many retired ones', async () => {
  const retired = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const { inUse } = following([...etcd.endpoints.slice(0, 1), ...retired]);
  await expect.poll(inUse, patience).toEqual([...etcd.endpoints, ...retired].toSorted());
});

test('the last member stays in use when the only configured one is removed', async () => {
  const pair = await startEtcd({ size: 2 });
  onTestFinished(() => pair.stop());
  const [first = '', second = ''] = pair.endpoints;
  const { follower, warnings, inUse } = following([first]);
  await expect.poll(inUse, patience).toContain(second);
  const body = JSON.stringify({ ID: await follower.memberIdAt(first, budget) });
  // etcd refuses a removal until its members have been connected for a few seconds.
  const remove = async () => (await fetch(`${second}/v3/cluster/member/remove`, { method: 'POST', body })).ok;
  await expect.poll(remove, patience).toBe(true);
  await pair.members[0]?.kill();
  await expect.poll(() => warnings.join(), patience).toContain(`using the discovered members ${second}`);
  expect((await follower.range('/', budget)).kind).toBe('ok');
});

test('a removed member that still answers does not hide that the configuration is outdated', async () => {
  const { follower, warnings } = following(etcd.endpoints.slice(0, 1));
  // A member answers for a moment after its removal, with an ID that is no longer listed.
  vi.spyOn(follower, 'memberIdAt').mockResolvedValue('1');
  await expect.poll(() => warnings.join(), patience).toContain('using the discovered members');
});

test('a client that was given one member continues without it', async () => {
  const { follower, inUse } = following(etcd.endpoints.slice(0, 1));
  await expect.poll(inUse, patience).toHaveLength(3);
  await etcd.members[0]?.kill();
  expect((await follower.range('/', budget)).kind).toBe('ok');
});
