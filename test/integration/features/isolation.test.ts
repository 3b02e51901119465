import { mkdtemp } from 'node:fs/promises';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { FeatureHost } from '../../../src/agent/features/feature-host.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { isRunning, readProcess } from '../../../src/system/process-table.ts';
import { prepareCluster, type TestCluster, until } from '../../support/kornak-cluster.ts';

const program = fileURLToPath(new URL('faulty-host.mjs', import.meta.url));
let cluster: TestCluster;
let host: FeatureHost;
let stateDir: string;
let logged: string[];

function newHost(silenceMs = 20_000): FeatureHost {
  const { file, dataDir } = cluster.member('a');
  const local = JSON.parse(readFileSync(file, 'utf8')) as Record<string, unknown>;
  const setup = { local, shared: {}, configPaths: [], dataDir, stateDir, binDir: undefined, runAs: undefined };
  return new FeatureHost({
    program,
    labels: { scope: 'demo', name: 'a' },
    setup: () => setup,
    state: () => ({ status: undefined, server: { host: '127.0.0.1', port: 1 } }),
    log: { log: (_, text) => void logged.push(text) },
    clock: PROCESS_CLOCK,
    limits: { silenceMs, heapMiB: 64 },
  });
}

async function ask(path: string, feature = 'monitor', method: 'GET' | 'DELETE' = 'GET') {
  const request = { feature, method, path, query: {}, body: {}, isAuthenticated: false, isTls: false };
  const { status, json } = await host.call(request, 30_000);
  return { status, body: JSON.parse(json) as Record<string, unknown> };
}

function hostPid(other?: number): Promise<number> {
  return until('a host answers', async () => {
    const { status, body } = await ask('/pid');
    return status === 200 && Number(body) !== other && Number(body);
  });
}

function exited(pid: number): Promise<boolean> {
  return until(`process ${pid} exits`, () => {
    const found = readProcess(pid);
    return found === undefined || !isRunning(found);
  });
}

beforeAll(async () => {
  cluster = await prepareCluster({ members: ['a'], seed: false });
});
afterAll(() => cluster.stop());
beforeEach(async () => {
  logged = [];
  stateDir = await mkdtemp(`${cluster.dir}/state-`);
  host = newHost();
});
afterEach(async () => {
  const pid = await hostPid();
  host.close();
  await exited(pid);
});

test('an error in a route or in a start does not disturb the other features', async () => {
  const pid = await hostPid();
  expect(await ask('/throw')).toMatchObject({ status: 500, body: { code: 'KN0007' } });
  expect(await ask('/pid', 'dump')).toMatchObject({ status: 500, body: { code: 'KN0007' } });
  expect(await ask('/missing')).toMatchObject({ status: 404, body: { code: 'KN0005' } });
  expect(await hostPid()).toBe(pid);
});

test.each([
  { fault: 'throws in a timer', path: '/throw-later', reason: 'exit code 70' },
  { fault: 'leaks', path: '/leak', reason: 'more than 64 MiB' },
])('a feature that $fault gets a new host, and its programs end', async ({ path, reason }) => {
  const pid = await hostPid();
  const { body: child } = await ask('/child');
  await ask(path);
  await hostPid(pid);
  await exited(Number(child));
  expect(logged.join('\n')).toContain(reason);
  expect(await host.metrics()).toContain('kornak_feature_host_restarts_total{scope="demo",name="a"} 1');
});

test('metrics are computed for a scrape, and a host that hangs leaves the last ones', async () => {
  const pid = await hostPid();
  expect(await ask('/scrapes')).toMatchObject({ body: 0 });
  const [first, second] = await Promise.all([host.metrics(), host.metrics()]);
  expect(first).toContain('kornak_test_scrapes{scope="demo",name="a"} 1');
  expect(second).toBe(first);
  await until('a later scrape gets new metrics', async () => (await host.metrics()).includes('name="a"} 2'));
  process.kill(pid, 'SIGSTOP');
  await sleep(1_000);
  const last = await host.metrics();
  process.kill(pid, 'SIGCONT');
  expect(last).toContain('kornak_test_scrapes{scope="demo",name="a"} 2');
});

test('a feature that spins gets a new host', async () => {
  host = newHost(3_000);
  const pid = await hostPid();
  expect(await ask('/spin')).toMatchObject({ status: 503, body: { code: 'KN0001' } });
  await hostPid(pid);
});

test('the next agent ends a hung host that its predecessor left behind', async () => {
  const pid = await hostPid();
  await until('the host is recorded', () =>
    readFileSync(`${stateDir}/feature-host.json`, 'utf8').includes(String(pid)),
  );
  process.kill(pid, 'SIGSTOP');
  const first = host;
  host = newHost();
  const second = hostPid(pid);
  first.close();
  await second;
  await exited(pid);
});

test('a task can be cancelled, and is reported as interrupted after the host dies', async () => {
  const cancelled = await ask('/task');
  const lost = await ask('/task');
  await ask(`/tasks/${String(cancelled.body['id'])}`, 'monitor', 'DELETE');
  await until(
    'it is cancelled',
    async () => (await ask(`/tasks/${String(cancelled.body['id'])}`)).body['state'] === 'cancelled',
  );
  const pid = await hostPid();
  process.kill(pid, 'SIGKILL');
  await hostPid(pid);
  expect((await ask(`/tasks/${String(cancelled.body['id'])}`)).body).toMatchObject({ state: 'cancelled' });
  expect((await ask(`/tasks/${String(lost.body['id'])}`)).body).toMatchObject({
    state: 'interrupted',
    problem: { code: 'KN0011' },
  });
});

test('a feature sees its own writes, and holds a key until it stops', async () => {
  expect((await ask('/write/a%2Fb')).body).toEqual({ version: 1, value: 'a/b' });
  expect([(await ask('/hold')).body, (await ask('/hold')).body]).toEqual([true, false]);
  const pid = await hostPid();
  host.close();
  await exited(pid);
  expect(await cluster.storeValue('kornak/features/monitor/lock')).toBeUndefined();
  host = newHost();
});
