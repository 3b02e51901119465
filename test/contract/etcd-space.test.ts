// What Kornak costs a real etcd, and how it behaves when etcd reaches its quota.
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { watchEtcdSpace } from '../../src/agent/etcd-space.ts';
import { journalEntries, RETAINED_BYTES } from '../../src/core/layout/journal.ts';
import { keysFor } from '../../src/core/layout/keys.ts';
import { etcdDcs } from '../../src/client/etcd-dcs.ts';
import { AuditTrail } from '../../src/store/audit-trail.ts';
import type { EtcdOptions } from '../../src/store/etcd-options.ts';
import { EtcdStore } from '../../src/store/etcd-store.ts';
import { startEtcd } from '../../src/local/etcd/etcd-cluster.ts';
import { eventually, realClock } from '../support/real-clock.ts';
import { expectKind, putTxn } from './store/harness.ts';

const budget = { budgetMs: 8_000 };
const keys = keysFor('service', 'test');

async function smallEtcd() {
  const etcd = await startEtcd({ size: 1, flags: { 'quota-backend-bytes': '2000000' } });
  const stores: EtcdStore[] = [];
  onTestFinished(async () => {
    for (const store of stores) store.close();
    await etcd.stop();
  });
  const connect = (options: Partial<EtcdOptions> = {}): EtcdStore => {
    const store = new EtcdStore({ endpoints: etcd.endpoints, clock: realClock, ...options });
    stores.push(store);
    return store;
  };
  const post = async (path: string, body: object): Promise<Record<string, unknown>> => {
    const answer = await fetch(`${etcd.endpoints[0]}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
    expect(answer.status).toBe(200);
    return (await answer.json()) as Record<string, unknown>;
  };
  return { store: connect(), connect, post, endpoint: etcd.endpoints[0] ?? '' };
}

/** A proxy that denies the status call, as etcd 3.6 does for users without the root role. */
async function withoutStatus(endpoint: string): Promise<string> {
  const proxy = createServer((incoming, response) => {
    const { url = '', method, headers } = incoming;
    if (url.endsWith('/maintenance/status'))
      response.writeHead(403).end('{"code":7,"message":"etcdserver: permission denied"}');
    else
      incoming.pipe(
        request(endpoint + url, { method, headers }, (answer) =>
          answer.pipe(response.writeHead(answer.statusCode ?? 500)),
        ),
      );
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void proxy.close());
  await once(proxy, 'listening');
  return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

/** Returns the outcome of the first write that etcd does not confirm. */
async function fill(store: EtcdStore) {
  for (;;) {
    const outcome = await store.txn(putTxn('/filler', 'x'.repeat(300_000)), budget);
    if (outcome.kind !== 'done') return outcome;
  }
}

test('a write that exceeds the quota has an unknown outcome, while reads and lease renewals go on', async () => {
  const { store } = await smallEtcd();
  const { leaseId } = expectKind(await store.grantLease(60_000, budget), 'alive');
  expect(expectKind(await fill(store), 'unknown').why).toContain('space exceeded');
  expectKind(await store.keepAlive(leaseId, budget), 'alive');
  expectKind(await store.range(keys.prefix, budget), 'ok');
});

test('a guarded write that a full etcd answers with an error counts as not done only if it was not applied', async () => {
  const { store } = await smallEtcd();
  let { revision } = expectKind(await store.txn(putTxn('/k', ''), budget), 'done');
  const read = async () => expectKind(await store.range('/k', budget), 'ok').keyValues[0]?.modRevision ?? 0;
  const write = () =>
    store.txn({ ...putTxn('/k', 'x'.repeat(300_000)), compares: [{ target: 'mod', key: '/k', revision }] }, budget);
  for (let isFull = false; !isFull;) {
    const { kind } = await write();
    const now = await read();
    isFull = now === revision;
    expect(kind === 'notDone').toBe(isFull);
    revision = now;
  }
});

test('a full etcd is logged as an error with the fix, and so is its recovery', async () => {
  const { store, post } = await smallEtcd();
  const lines: string[] = [];
  let isOver = false;
  onTestFinished(() => void (isOver = true));
  expect(await store.isFull(keys.events, budget)).toBe(false);
  const log = {
    log: (level: string, text: string, fields?: object) =>
      void lines.push(`${level} ${text} ${JSON.stringify(fields)}`),
  };
  void watchEtcdSpace({ store, ownKey: keys.events, log, isOver: () => isOver, everyMs: 50 });
  await fill(store);
  await eventually('the error is logged', () => Promise.resolve(lines.length > 0));
  expect(lines[0]).toMatch(/^ERROR etcd is full.*no failover.*KN1302.*etcdctl alarm disarm/);
  const { alarms } = await post('maintenance/alarm', { action: 'GET' });
  for (const alarm of alarms as object[]) await post('maintenance/alarm', { ...alarm, action: 'DEACTIVATE' });
  await eventually('the recovery is logged', () => Promise.resolve(lines.at(-1)?.startsWith('INFO') === true));
});

test('a user without the root role can tell that etcd is full, and writes nothing to find out', async () => {
  const { connect, post, endpoint } = await smallEtcd();
  for (const name of ['root', 'kornak']) {
    await post('auth/user/add', { name, password: name });
    await post('auth/role/add', { name });
    await post('auth/user/grant', { user: name, role: name });
  }
  await post('auth/role/grant', {
    name: 'kornak',
    perm: { permType: 'READWRITE', key: btoa('/'), range_end: btoa('0') },
  });
  await post('auth/enable', {});
  const store = connect({ endpoints: [await withoutStatus(endpoint)], username: 'kornak', password: 'kornak' });
  expect(await store.isFull(keys.events, budget)).toBe(false);
  expect(expectKind(await store.range('/', budget), 'ok').revision).toBe(1);
  await fill(store);
  expect(await store.isFull(keys.events, budget)).toBe(true);
});

test('the audit trail stays bounded, costs little, and is removed with the cluster', async () => {
  const { store } = await smallEtcd();
  await store.txn(putTxn(keys.audit, '[{"text":"from Kornak 0.1"}]'), budget);
  const trail = new AuditTrail(store, keys.audit);
  const add = (n: number) =>
    trail.add({
      kind: 'request.asked',
      member: 'a',
      wallAt: new Date().toISOString(),
      text: `${n}`.padEnd(400),
      evidence: {},
    });
  const dcs = etcdDcs(store, 'service');
  await add(0);
  expect((await dcs.read('test')).audit()).toMatchObject([{ text: 'from Kornak 0.1' }, { member: 'a' }]);
  // Rewriting a list of 32 KiB so many times would exceed the quota.
  for (let n = 1; n <= 150; n += 1) await add(n);
  const { keyValues } = expectKind(await store.range(keys.prefix, budget), 'ok');
  expect(journalEntries(keys.audit, keyValues).at(-1)).toMatchObject({ text: '150'.padEnd(400) });
  expect(keyValues.map(({ key, value }) => key + value).join('').length).toBeLessThanOrEqual(RETAINED_BYTES.audit);
  await store.txn(putTxn(`${keys.events}/batch`, '{}'), budget);
  await dcs.remove('test', (await dcs.read('test')).view);
  expect(expectKind(await store.range('/', budget), 'ok').keyValues).toEqual([]);
});
