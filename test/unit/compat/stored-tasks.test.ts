import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { operationsOf } from '../../../src/core/operations/record.ts';
import { HostedOperations } from '../../../src/features/host/feature-operations.ts';
import { matchRoute } from '../../../src/features/host/routes.ts';
import { FEATURES } from '../../../src/features/registry.ts';
import { OperationsRig } from '../../support/operations-rig.ts';
import { released } from './released.ts';

const FILES = released('tasks', '0.2.0') as Record<string, string>;

/** Returns a function that starts a feature host on the files of release 0.2.0. */
async function upgradedMember() {
  const rig = new OperationsRig();
  const dir = await mkdtemp(join(tmpdir(), 'kornak-compat-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  for (const [name, text] of Object.entries(FILES)) await writeFile(join(dir, name), text);
  const watched = () => operationsOf([...rig.store.keys.values()], rig.keys);
  return async () => {
    const link = rig.process('pg1');
    const stop = new AbortController();
    const place = { feature: 'backup', dir, owner: undefined, log: { log: vi.fn() }, signal: stop.signal };
    const host = new HostedOperations({ ...place, operations: link.operations, watched });
    await host.load();
    return { host, link, stop, rig };
  };
}

test('the tasks of release 0.2.0 are still served, and a new one has the same fields', async () => {
  const { host } = await (await upgradedMember())();
  const [succeeded = {}, failed, running] = Object.values(FILES).map((text) => JSON.parse(text) as object);
  expect(host.tasks()).toMatchObject([
    { ...running, state: 'interrupted', problem: { code: 'KN0011' } },
    failed,
    succeeded,
  ]);
  const id = await host.run({ kind: 'expire' }, (operation) => Promise.resolve(operation.id));
  expect(Object.keys(host.task(id) ?? {})).toEqual(expect.arrayContaining(Object.keys(succeeded)));
});

test('a task can start at once after the host was killed during the last one', async () => {
  const startHost = await upgradedMember();
  const { record } = await (await startHost()).host.start({ kind: 'backup' }, ({ signal }) => once(signal, 'abort'));
  const { host } = await startHost();
  expect(host.task(record().id)?.state).toBe('interrupted');
  await host.run({ kind: 'backup' }, () => Promise.resolve());
});

test.each([
  ['cancelled', 'KN0012'],
  ['interrupted', 'KN0011'],
])('without etcd, a task is still reported as %s with %s', async (state, code) => {
  const { host, link, stop, rig } = await (await upgradedMember())();
  link.isConnected = false;
  const starting = host.start({ kind: 'inspect', withoutEtcd: 'continue' }, ({ signal }) =>
    once(signal, 'never', { signal }),
  );
  const [{ record }] = await Promise.all([starting, rig.advance(5_000)]);
  if (state === 'cancelled') host.cancel(record().id, 'alice');
  else stop.abort();
  await host.allEnded();
  expect(host.task(record().id)).toMatchObject({ state, problem: { code } });
});

async function post(feature: 'alerts', path: string, body: JsonRecord, state: object) {
  const request = { feature, method: 'POST', path, body, query: {}, isAuthenticated: false, isTls: false } as const;
  const found = matchRoute((await FEATURES[feature]()).routes, request);
  return found?.route.handle(found.request, state);
}

test('a test notification for the channel null is sent to every channel', async () => {
  const outboxes = ['mail', 'pager'].map((name) => ({ channel: { name }, test: () => name }));
  const alerting = { outboxes, context: { clock: new OperationsRig().clock }, sender: {} };
  expect(await post('alerts', '/test', { channel: null }, alerting)).toEqual({
    status: 200,
    body: { results: ['mail', 'pager'] },
  });
});
