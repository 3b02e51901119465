import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createApiServer } from '../../../src/api/server.ts';
import { Turnstile } from '../../../src/api/http/turnstile.ts';
import { exchanged } from '../../support/random-requests.ts';
import { configApi, FakeDesk } from './fake-runtime.ts';
import { aPrimary, aSnapshot, aView, HELD, TWO } from './snapshots.ts';

async function listening(keys = {}) {
  const runtimeApi = new FakeDesk(aSnapshot({ view: aView({ ...TWO, ...keys }), sql: aPrimary(), lease: HELD }));
  const listen = { host: '127.0.0.1', port: 0 };
  const server = createApiServer(runtimeApi, {
    configApi,
    listen,
    scope: 's',
    name: 'n',
    log: { log: () => undefined },
  });
  await server.start();
  onTestFinished(() => server.close());
  return { runtimeApi, port: server.address()?.port ?? 0 };
}

test.each(['Host: x', 'Host: x\r\nExpect: more', 'No: host'])(
  'of a packet full of requests with %j five are parsed',
  async (header) => {
    const { port } = await listening();
    let parsed = 0;
    const count = (): number => (parsed += 1);
    subscribe('http.server.request.start', count);
    await exchanged(port, `GET / HTTP/1.1\r\n${header}\r\n\r\n`.repeat(500));
    unsubscribe('http.server.request.start', count);
    expect(parsed).toBe(5);
  },
);

test('heartbeats that are asked for in a row leave no stream behind', async () => {
  const { runtimeApi, port } = await listening();
  runtimeApi.beat = { term: 1, state: 'leads', renewMs: 1 };
  const socket = connect(port, '127.0.0.1').on('data', () => socket.destroy());
  socket.write('GET /kornak/heartbeat HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(3));
  await expect.poll(() => [socket.destroyed, runtimeApi.beatListeners.size], { timeout: 10_000 }).toEqual([true, 0]);
});

test('who asks for long answers by the hundred keeps no other address waiting', async () => {
  const turnstile = new Turnstile();
  const passed: string[] = [];
  await Promise.all(
    [...Array<string>(100).fill('many'), 'one'].map(async (who) => (await turnstile.pass(who)) && passed.push(who)),
  );
  expect([passed.indexOf('one'), passed.length]).toEqual([2, 66]);
});

test('what is left of a section standby_cluster does not hide a primary', async () => {
  const { port } = await listening({ config: '{"standby_cluster":{"create_replica_methods":["basebackup"]}}' });
  expect(await exchanged(port, 'HEAD /primary HTTP/1.0\r\n\r\n')).toContain(' 200 ');
});
