// The operation record decides whether a dump or its restore can start, and stops one that has lost etcd.
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { operationsOf } from '../../../src/core/operations/record.ts';
import { DUMP_ERRORS } from '../../../src/errors/features/dump.ts';
import { HOST_ERRORS } from '../../../src/errors/features/host.ts';
import { OPERATION_ERRORS } from '../../../src/errors/operations.ts';
import { dumpFeature } from '../../../src/features/dump/feature.ts';
import type { FeatureKeys } from '../../../src/features/feature.ts';
import { type LastDump, lastDumpIn } from '../../../src/features/health/facts/last-dump.ts';
import { HostedOperations } from '../../../src/features/host/feature-operations.ts';
import { matchRoute } from '../../../src/features/host/routes.ts';
import { Refusal } from '../../../src/system/refusal.ts';
import { OperationsRig } from '../../support/operations-rig.ts';

async function member() {
  const rig = new OperationsRig();
  const link = rig.process('pg1');
  const dir = await mkdtemp(join(tmpdir(), 'kornak-dump-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const operations = new HostedOperations({
    feature: 'dump',
    dir,
    owner: undefined,
    log: { log: vi.fn() },
    signal: new AbortController().signal,
    operations: link.operations,
    watched: () => operationsOf([...rig.store.keys.values()], rig.keys),
  });
  const context = { operations, dir, scope: 'shop', settings: () => ({ path: '/dumps' }), publish: vi.fn() };
  const post = async (path: string, body: object = {}) => {
    const found = matchRoute(dumpFeature.routes, { feature: 'dump', method: 'POST', path, body, query: {} });
    return found?.route.handle(found.request, context);
  };
  return { rig, link, operations, post, context, publish: context.publish };
}

/** Runs the schedule once, when a dump is due that has been started `attempts` times. Returns what is stored as the last outcome. */
async function scheduled(base: object, attempts: number): Promise<LastDump> {
  const record = { version: 1, schedule: '0 2 * * * UTC', handled_until: '2030-01-01T00:00:00Z', attempts };
  const values = new Map<string, unknown>([['schedules/dump', record]]);
  const keys = {
    get: (key: string) => ({ value: values.get(key) }),
    write: (key: string, value: unknown) => Promise.resolve(values.set(key, value)),
    update: (key: string, change: (value: unknown) => unknown) =>
      Promise.resolve(values.set(key, change(values.get(key)))),
  } as unknown as FeatureKeys;
  const runs: Promise<void>[] = [];
  await dumpFeature.start({
    ...base,
    keys,
    settings: () => ({ path: '/dumps', cron: '0 2 * * *', timeZone: 'UTC' }),
    member: { status: () => ({ isPrimary: true }) },
    cluster: () => ({ isCurrent: true }),
    clock: { wallAt: () => '2030-01-01T03:00:00Z' },
    repeat: (_: number, work: () => Promise<void>) => runs.push(work()),
  } as never);
  await Promise.allSettled(runs);
  return lastDumpIn(keys);
}

const failure = ({ code }: { readonly code: string }) => ({ problem: { code } });

test.each([
  ['dump', '/dumps', {}, [[{ kind: 'dump.failed' }]]],
  ['dump restore', '/restore', { dump: 'latest', database: 'shop' }, []],
] as const)('a second %s is refused', async (kind, path, body, events) => {
  const { rig, operations, post, publish } = await member();
  await rig.process('pg2').operations.start({ kind }, ({ signal }) => once(signal, 'abort'));
  await expect(post(path, body)).rejects.toMatchObject(failure(DUMP_ERRORS.busy));
  expect(publish.mock.calls).toMatchObject(events);
  expect(operations.tasks()).toEqual([]);
  expect(operations.list()).toMatchObject([{ member: 'pg2', state: 'running' }]);
});

test.each([
  [0, undefined],
  [2, DUMP_ERRORS.dumpFailed.code],
])('a scheduled dump that meets a running one after %d attempts records %s', async (attempts, code) => {
  const { rig, context } = await member();
  await rig.process('pg2').operations.start({ kind: 'dump' }, ({ signal }) => once(signal, 'abort'));
  expect((await scheduled(context, attempts)).problem?.code).toBe(code);
});

test('a scheduled dump that cannot start is recorded as failed', async () => {
  const { operations, context } = await member();
  const problem = HOST_ERRORS.etcdUnreachable({ action: 'write', key: 'a record', detail: 'no route' });
  vi.spyOn(operations, 'start').mockRejectedValue(new Refusal(problem));
  expect(await scheduled(context, 0)).toMatchObject({ problem: { code: problem.code } });
});

test('a dump is refused without etcd, and reported as failed', async () => {
  const { rig, link, operations, post, publish } = await member();
  link.isConnected = false;
  const reply = post('/dumps').catch((error: unknown) => error);
  await vi.waitUntil(() => operations.isBusy);
  await rig.advance(5_000);
  expect(await reply).toMatchObject(failure(HOST_ERRORS.etcdUnreachable));
  expect(publish.mock.calls).toMatchObject([[{ kind: 'dump.failed', ...failure(HOST_ERRORS.etcdUnreachable) }]]);
});

test('a dump outlasts a short loss of etcd, and stops before another one can start', async () => {
  const { rig, link, operations, post } = await member();
  const start = operations.start.bind(operations);
  vi.spyOn(operations, 'start').mockImplementation((request) =>
    start(request, ({ signal }) => once(signal, 'never', { signal })),
  );
  await post('/dumps');
  link.isConnected = false;
  await rig.advance(13_000);
  expect(operations.tasks()).toMatchObject([{ state: 'running' }]);
  await rig.advance(2_500);
  await expect(rig.process('pg2').operations.check({ kind: 'dump' })).rejects.toThrow('dump');
  await rig.advance(10_000);
  await operations.allEnded();
  expect(operations.tasks()).toMatchObject([{ state: 'interrupted', ...failure(OPERATION_ERRORS.recordLost) }]);
});
