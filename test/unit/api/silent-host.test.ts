import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { apiClient } from '../../../src/api/client.ts';
import { gatherSnapshot } from '../../../src/features/monitor/doctor/gather.ts';
import { readingOf } from '../ctl/a-session.ts';

const FROZEN_SERVER = `net.createServer().listen({ host: '127.0.0.1', port: 0, backlog: 1 }, function () {
  fs.writeSync(1, String(this.address().port));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60_000);
})`;

/** Its kernel completes two handshakes. After those it drops them, as a dead host does. */
async function frozenPort(): Promise<number> {
  const server = spawn(process.execPath, ['-e', FROZEN_SERVER]);
  onTestFinished(() => void server.kill('SIGKILL'));
  return Number(await once(server.stdout, 'data'));
}

async function silentPort(): Promise<number> {
  const port = await frozenPort();
  for (const socket of [connect(port, '127.0.0.1'), connect(port, '127.0.0.1')]) {
    onTestFinished(() => void socket.destroy());
    socket.on('error', () => undefined);
    if (socket.connecting) await once(socket, 'connect');
  }
  return port;
}

test.each(['http://127.0.0.1', 'https://127.0.0.1'])('a call to a silent host ends early: %s', async (origin) => {
  const call = { method: 'GET', url: `${origin}:${await silentPort()}/`, budgetMs: 60_000, handshakeMs: 50 } as const;
  expect(await apiClient({})(call)).toMatchObject({ kind: 'late', limitMs: 50 });
});

test.each(['http://127.0.0.1', 'https://127.0.0.1'])('a busy host gets the whole budget: %s', async (origin) => {
  const call = { method: 'GET', url: `${origin}:${await frozenPort()}/`, budgetMs: 600, handshakeMs: 50 } as const;
  expect(await apiClient({})(call)).toEqual({ kind: 'late', why: 'no answer within 1 seconds' });
});

test('doctor gives a dead host a fifth of its timeout', async () => {
  const url = `https://127.0.0.1:${await silentPort()}/patroni`;
  const reading = readingOf({ 'members/a': JSON.stringify({ api_url: url }) });
  const dcs = { read: () => Promise.resolve(reading), clusters: () => Promise.resolve([]) };
  const { snapshot } = await gatherSnapshot('shop', { callApi: apiClient({}), dcs }, [], 2_000);
  expect(snapshot.members).toMatchObject([{ name: 'a', isLate: true, why: 'did not answer in 0.4 s' }]);
});
