import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { once } from 'node:events';
import { dirname } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { trust } from '../../../src/api/client.ts';
import { EtcdStore } from '../../../src/store/etcd-store.ts';
import { tlsOptions } from '../../../src/system/libpq-tls.ts';
import { readAuthorities, systemAuthorities } from '../../../src/system/trust-store.ts';
import { makeCertificates } from '../../support/certificates.ts';
import { realClock } from '../../support/real-clock.ts';

const files = makeCertificates();
const authority = readFileSync(files.ca, 'utf8').trim();
const server = createServer(
  { cert: readFileSync(files.serverCert), key: readFileSync(files.serverKey) },
  (_, response) => response.end('{"members":[]}'),
);
const port = () => (server.address() as AddressInfo).port;

beforeAll(async () => {
  vi.stubEnv('SSL_CERT_FILE', files.ca);
  await once(server.listen(0, '127.0.0.1'), 'listening');
});
afterAll(() => {
  vi.unstubAllEnvs();
  server.close();
  files.remove();
});

test('SSL_CERT_FILE and SSL_CERT_DIR replace the defaults, and NODE_EXTRA_CA_CERTS adds to them', () => {
  const none = { SSL_CERT_FILE: '/missing', SSL_CERT_DIR: '/missing' };
  expect(readAuthorities(none)).toEqual([]);
  expect(readAuthorities({ ...none, SSL_CERT_FILE: files.ca })).toEqual([authority]);
  const inDirectory = readAuthorities({ ...none, SSL_CERT_DIR: `/missing:${dirname(files.ca)}` });
  expect(inDirectory).toContain(authority);
  expect(inDirectory.join()).not.toContain('PRIVATE KEY');
  expect(readAuthorities({}).length).toBeGreaterThan(0);
  expect(readAuthorities({ NODE_EXTRA_CA_CERTS: files.ca })).toEqual([...readAuthorities({}), authority]);
});

test.each([
  ['REST', () => Promise.resolve(trust({}))],
  [
    'PostgreSQL',
    () => tlsOptions('127.0.0.1', { username: 'a', options: { sslrootcert: 'system', sslmode: 'verify-full' } }),
  ],
])('the %s client verifies a server against the system store', async (_, options) => {
  const socket = connect({ host: '127.0.0.1', port: port(), ...(await options()) });
  onTestFinished(() => void socket.destroy());
  await once(socket, 'secureConnect');
  expect(socket.authorized).toBe(true);
});

test.each([
  ['uses the system store', undefined, []],
  ['uses only the configured authority if there is one', files.clientCert, undefined],
])('the etcd client %s', async (_, ca, members) => {
  const tls = { ca, defaultCa: systemAuthorities, cert: undefined, key: undefined };
  const store = new EtcdStore({
    endpoints: [`https://127.0.0.1:${port()}`],
    tls,
    versionPrefix: '/v3',
    clock: realClock,
  });
  onTestFinished(() => store.close());
  expect(await store.members({ budgetMs: members === undefined ? 500 : 10_000 })).toEqual(members);
});
