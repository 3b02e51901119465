import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { type AddressInfo, Server } from 'node:net';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { httpGetOften } from '../../../src/agent/http-get.ts';
import { type ApiCall, apiClient } from '../../../src/api/client.ts';
import { patienceOf } from '../../../src/system/after-reading.ts';
import { makeCertificates } from '../../support/certificates.ts';

const certificates = makeCertificates();
afterAll(() => certificates.remove());

/** A server that answers with the client's port, after it has used up `faults`. */
async function member() {
  const faults: ('close' | 'hang')[] = [];
  const tls = { cert: readFileSync(certificates.serverCert), key: readFileSync(certificates.serverKey) };
  const server = createServer(tls, ({ socket }, response) => {
    const fault = faults.shift();
    if (fault === 'close') socket.destroy();
    if (fault === undefined) response.end(String(socket.remotePort));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const callApi = apiClient({ caFile: certificates.ca });
  const call = (more?: Partial<ApiCall>) =>
    callApi({ method: 'GET', url, budgetMs: 5_000, reusesConnection: true, ...more });
  const access = { caFile: certificates.ca };
  const probe = (budgetMs = 5_000) => httpGetOften(url, budgetMs, access);
  return { server, faults, call, probe, first: await call() };
}

test('only a GET that asks for it reuses a connection', async () => {
  const { call, first } = await member();
  expect(await call()).toEqual(first);
  expect(await call({ method: 'POST' })).not.toEqual(first);
  expect(await call({ reusesConnection: false })).not.toEqual(first);
});

test('a call that checks the port reuses the connection only while new ones are accepted', async () => {
  const { server, call, first } = await member();
  expect(await call({ checksPort: true })).toEqual(first);
  // Unlike the HTTP server's own method, this leaves idle connections open.
  Server.prototype.close.call(server);
  expect(await call()).toEqual(first);
  expect(await call({ checksPort: true })).toMatchObject({ kind: 'unreachable', isUnsent: true });
});

test('a connection is not reused after its certificate has expired', async () => {
  const { call, first } = await member();
  vi.setSystemTime(Date.now() + 3 * 86_400_000);
  onTestFinished(() => void vi.useRealTimers());
  expect(await call()).not.toEqual(first);
});

test('a reused connection that closes is replaced once', async () => {
  const { faults, call } = await member();
  faults.push('close');
  expect(await call()).toMatchObject({ kind: 'answered' });
  await call();
  faults.push('close', 'close');
  expect(await call()).toMatchObject({ kind: 'unreachable' });
});

test('a reused connection that is silent is late, and is not used again', async () => {
  const { faults, call, first } = await member();
  faults.push('hang');
  expect(await call({ budgetMs: 200 })).toMatchObject({ kind: 'late' });
  const next = await call();
  expect(next).toMatchObject({ kind: 'answered' });
  expect(next).not.toEqual(first);
});

test('a probe reuses its connection, also after the time limit of the last one has passed', async () => {
  const { probe } = await member();
  const first = await probe();
  expect(first).toMatchObject({ kind: 'ok' });
  expect(await probe(500)).toEqual(first);
  await once(patienceOf(500), 'abort');
  expect(await probe()).toEqual(first);
});

test('a probe on a reused connection tells a hung, a restarted and a closed port apart', async () => {
  const { server, faults, probe } = await member();
  await probe();
  faults.push('hang');
  expect(await probe(200)).toMatchObject({ kind: 'silent', wasConnected: true });
  await probe();
  faults.push('close');
  expect(await probe()).toMatchObject({ kind: 'ok' });
  await probe();
  Server.prototype.close.call(server);
  expect(await probe()).toEqual({ kind: 'silent', why: expect.stringContaining('ECONNREFUSED') });
});
