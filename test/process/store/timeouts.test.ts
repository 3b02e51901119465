// When the etcd client gives up. Its clock moves only when the test says so, which makes the machine's speed irrelevant.
import type { ServerResponse } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { EtcdStore } from '../../../src/store/etcd-store.ts';
import { putTxn, readTxn, recordingSink } from '../../contract/store/harness.ts';
import { fakeGateway, header, json } from '../../support/fake-gateway.ts';
import { eventually } from '../../support/real-clock.ts';
import { FakeClock } from '../../support/runtime-ports.ts';

const budget = { budgetMs: 3_000 };

async function silentEtcd() {
  const held: ServerResponse[] = [];
  const gateways = await Promise.all([1, 2, 3].map(() => fakeGateway((_, response) => void held.push(response))));
  const clock = new FakeClock();
  const store = new EtcdStore({ endpoints: gateways.map(({ endpoint }) => endpoint), clock, probeEveryMs: 500 });
  const shutDown = () => Promise.all(gateways.map((gateway) => gateway.close()));
  onTestFinished(async () => {
    store.close();
    await shutDown();
  });
  const request = async (index: number): Promise<ServerResponse> => {
    await eventually('the request has arrived', () => held.length > index);
    return held[index] as ServerResponse;
  };
  return { store, clock, request, shutDown };
}

const repeatableCalls = (store: EtcdStore) => [
  store.range('k', budget),
  store.grantLease(2_000, budget),
  store.keepAlive('7', budget),
  store.leaseRemaining('7', budget),
  store.revokeLease('7', budget),
];

test('calls to a silent etcd end at their timeout', async () => {
  const { store, clock, request } = await silentEtcd();
  const read = store.txn(readTxn('k'), budget);
  const calls = repeatableCalls(store);
  await request(calls.length);
  await clock.advance(budget.budgetMs);
  for (const call of calls) expect(await call).toMatchObject({ kind: 'unanswered' });
  expect(await read).toMatchObject({ kind: 'unknown' });
});

test('calls to a stopped etcd end at their timeout', async () => {
  const { store, clock, shutDown } = await silentEtcd();
  await shutDown();
  const write = store.txn(putTxn('k', ''), budget);
  const calls = repeatableCalls(store);
  await clock.advance(budget.budgetMs);
  for (const call of calls) expect(await call).toMatchObject({ kind: 'unanswered' });
  expect(await write).toMatchObject({ kind: 'notDone' });
});

test('a write to a silent member leaves time for another attempt', async () => {
  const { store, clock, request } = await silentEtcd();
  const write = store.txn(putTxn('k', ''), budget);
  await request(0);
  await clock.advance(budget.budgetMs * 0.6);
  expect(await write).toMatchObject({ kind: 'unknown' });
});

test('a late answer is used, and counts from when its request was sent', async () => {
  const { store, clock, request } = await silentEtcd();
  const sentAtMs = clock.bootMs();
  const renewal = store.keepAlive('7', budget);
  const first = await request(0);
  await clock.advance(1_200);
  await request(1);
  json(first, 200, { result: { header, ID: '7', TTL: '3' } });
  expect(await renewal).toMatchObject({ kind: 'alive', ttlMs: 3_000, sentAtMs });
});

test('a watch on a silent member ends within four probe intervals', async () => {
  const { store, clock, request } = await silentEtcd();
  const sink = recordingSink();
  store.watch('k', 1, sink);
  const events = [{ kv: { key: btoa('k'), value: '', create_revision: '10', mod_revision: '10' } }];
  for (const result of [
    { header, created: true },
    { header, events },
  ])
    (await request(0)).write(`${JSON.stringify({ result })}\n`);
  await eventually('the watch works', () => sink.changes.length === 1);
  await clock.advance(2_000);
  await eventually('the watch has ended', () => sink.ends.length > 0);
  expect(sink.ends).toEqual(['silent']);
});
