// After a stall, a process reads the responses that arrived in the meantime, even though their timeout has passed.
import { createServer, type RequestListener, type Server } from 'node:http';
import { type AddressInfo, createServer as createSocketServer } from 'node:net';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { httpGet } from '../../../src/agent/http-get.ts';
import { probePostgres } from '../../../src/agent/probe-postgres.ts';
import { SystemClock } from '../../../src/agent/system-clock.ts';
import { apiClient } from '../../../src/api/client.ts';
import { beatLine } from '../../../src/api/peers/heartbeat-body.ts';
import { heartbeatClient } from '../../../src/api/peers/heartbeat-client.ts';
import { EtcdStore } from '../../../src/store/etcd-store.ts';
import { fakeGateway, header, json } from '../../support/fake-gateway.ts';

const BUDGET_MS = 800;
const servers: Server[] = [];
afterAll(() => {
  for (const server of servers) server.close();
});

function standStill(): void {
  const endMs = performance.now() + 2 * BUDGET_MS;
  while (performance.now() < endMs);
}

async function listening(respond: RequestListener): Promise<string> {
  const server = createServer(respond);
  servers.push(server);
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('from etcd', async () => {
  const gateway = await fakeGateway((_, response) => {
    json(response, 200, { header, kvs: [] });
    standStill();
  });
  const store = new EtcdStore({ endpoints: [gateway.endpoint], clock: new SystemClock() });
  expect(await store.range('k', { budgetMs: BUDGET_MS })).toMatchObject({ kind: 'ok' });
  store.close();
  await gateway.close();
});

test('from the REST API of a member', async () => {
  const url = await listening((_, response) => {
    response.end('{}');
    standStill();
  });
  expect(await httpGet(url, BUDGET_MS)).toEqual({ kind: 'ok', status: 200, body: '{}' });
});

test('from a member that was asked for a failsafe grant', async () => {
  const url = await listening((_, response) => {
    response.end('Accepted');
    standStill();
  });
  const call = apiClient({});
  expect(await call({ method: 'POST', url: `${url}/failsafe`, body: {}, budgetMs: BUDGET_MS })).toMatchObject({
    kind: 'answered',
    body: 'Accepted',
  });
});

test('from the heartbeat stream of a leader', async () => {
  const url = await listening((_, response) => {
    response.writeHead(200, { 'content-type': 'application/x-ndjson' });
    response.write(beatLine({ term: 7, state: 'leads', renewMs: 1_000 }));
    standStill();
  });
  const heard = await new Promise((resolve) => {
    const sink = { onBeat: resolve, onEnd: (_: string, why: string) => resolve(why) };
    const stream = heartbeatClient({})(url, sink, BUDGET_MS);
    onTestFinished(() => stream.close());
  });
  expect(heard).toMatchObject({ term: 7, state: 'leads' });
});

test('from the PostgreSQL of a leader', async () => {
  const server = createSocketServer((socket) => {
    socket.once('data', () => {
      socket.write('N');
      standStill();
    });
  });
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  const { port } = server.address() as AddressInfo;
  expect(await probePostgres({ host: '127.0.0.1', port }, BUDGET_MS)).toBe('answers');
  server.close();
});

test('but a missing response still times out', async () => {
  const url = await listening(() => undefined);
  expect(await httpGet(url, BUDGET_MS)).toEqual({
    kind: 'silent',
    why: `no answer within ${BUDGET_MS} ms`,
    wasConnected: true,
  });
});
