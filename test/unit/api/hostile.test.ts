import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createApiServer } from '../../../src/api/server.ts';
import { Turnstile } from '../../../src/api/http/turnstile.ts';
import { API_ERRORS } from '../../../src/errors/api.ts';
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

test('pipelined heartbeat requests leave no stream open', async () => {
  const { runtimeApi, port } = await listening();
  runtimeApi.beat = { term: 1, state: 'leads', renewMs: 1 };
  const socket = connect(port, '127.0.0.1').on('data', () => socket.destroy());
  socket.write('GET /kornak/heartbeat HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(3));
  await expect.poll(() => [socket.destroyed, runtimeApi.beatListeners.size], { timeout: 10_000 }).toEqual([true, 0]);
});

test('hundreds of expensive requests from one address do not delay another', async () => {
  const turnstile = new Turnstile();
  const passed: string[] = [];
  await Promise.all(
    [...Array<string>(100).fill('many'), 'one'].map(async (who) => (await turnstile.pass(who)) && passed.push(who)),
  );
  expect([passed.indexOf('one'), passed.length]).toEqual([2, 66]);
});

test('large bodies that arrive together are processed in separate turns of the event loop', async () => {
  const { runtimeApi, port } = await listening();
  let isSameTurn = false;
  const sharedTurn: boolean[] = [];
  runtimeApi.changeConfig = () => {
    sharedTurn.push(isSameTurn);
    isSameTurn = true;
    setImmediate(() => (isSameTurn = false));
    return Promise.resolve(runtimeApi.config);
  };
  const body = JSON.stringify({ padding: 'x'.repeat(4_000) });
  const request = `PATCH /config HTTP/1.1\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  const socket = connect(port, '127.0.0.1').resume();
  onTestFinished(() => void socket.destroy());
  socket.write(request.repeat(4));
  await expect.poll(() => sharedTurn, { timeout: 10_000 }).toEqual([false, false, false, false]);
});

test('an error response has its code in a header, and only the message in its body', async () => {
  const { port } = await listening();
  const response = await fetch(`http://127.0.0.1:${port}/switchover`, { method: 'DELETE' });
  expect(response.headers.get('x-kornak-error-code')).toBe(API_ERRORS.noScheduledSwitchover.code);
  expect(await response.text()).toBe('no switchover is scheduled');
});

test('/kornak/explain has the code and hint of the last decision', async () => {
  const { runtimeApi, port } = await listening();
  const problem = API_ERRORS.etcdUnreachable();
  runtimeApi.show({ ...aSnapshot({ view: aView(TWO), sql: aPrimary() }), problem });
  const response = await fetch(`http://127.0.0.1:${port}/kornak/explain`);
  expect(await response.json()).toMatchObject({ code: problem.code, hint: problem.hint });
});

test('a leftover standby_cluster section does not hide a primary', async () => {
  const { port } = await listening({ config: '{"standby_cluster":{"create_replica_methods":["basebackup"]}}' });
  expect(await exchanged(port, 'HEAD /primary HTTP/1.0\r\n\r\n')).toContain(' 200 ');
});
