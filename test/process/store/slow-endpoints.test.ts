// On an overloaded machine, every endpoint takes longer than its share of a call. An answer within the total timeout still counts.
import { afterAll, expect, test } from 'vitest';
import { EtcdStore } from '../../../src/store/etcd-store.ts';
import { type FakeGateway, fakeGateway, header, json } from '../../support/fake-gateway.ts';
import { realClock } from '../../support/real-clock.ts';

/** A third of it is 900 ms. */
const BUDGET_MS = 2_700;
const gateways: FakeGateway[] = [];
const stores: EtcdStore[] = [];

afterAll(async () => {
  for (const store of stores) store.close();
  for (const gateway of gateways) await gateway.close();
});

/** One endpoint for each delay; undefined: it never answers. */
async function answeringAfter(...delaysMs: readonly (number | undefined)[]): Promise<EtcdStore> {
  const own = await Promise.all(
    delaysMs.map((delayMs) =>
      fakeGateway((_, response) => {
        if (delayMs === undefined) return;
        setTimeout(() => json(response, 200, { result: { header, ID: '7', TTL: '3' } }), delayMs);
      }),
    ),
  );
  gateways.push(...own);
  const store = new EtcdStore({ endpoints: own.map(({ endpoint }) => endpoint), clock: realClock });
  stores.push(store);
  return store;
}

test('an endpoint that never answers leaves time for the others', async () => {
  const store = await answeringAfter(undefined, 1_000, undefined);
  expect(await store.keepAlive('7', { budgetMs: BUDGET_MS })).toMatchObject({ kind: 'alive' });
});

test('one member without a leader does not shorten the wait for a slow one', async () => {
  const own = await Promise.all([
    fakeGateway((_, response) => json(response, 503, { error: 'etcdserver: no leader', code: 14 })),
    fakeGateway((_, response) => void setTimeout(() => json(response, 200, { header }), 600)),
    fakeGateway(() => undefined),
  ]);
  gateways.push(...own);
  const store = new EtcdStore({ endpoints: own.map(({ endpoint }) => endpoint), clock: realClock });
  stores.push(store);
  expect(await store.range('k', { budgetMs: 20_000 })).toMatchObject({ kind: 'ok' });
  expect(own.map(({ paths }) => paths.length)).toEqual([1, 1, 0]);
});

test('the call is unanswered if no endpoint answers', async () => {
  const store = await answeringAfter(undefined, undefined, undefined);
  const answer = await store.keepAlive('7', { budgetMs: BUDGET_MS });
  expect(answer).toMatchObject({ kind: 'unanswered' });
});
