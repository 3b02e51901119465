import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { connect } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { ApiSettings, ApiTls } from '../../../src/api/api-settings.ts';
import { apiClient, type ApiClientOptions, periodic } from '../../../src/api/client.ts';
import { type ApiServer, createApiServer } from '../../../src/api/server.ts';
import { type Certificates, makeCertificates } from '../../support/certificates.ts';
import { configApi, FakeDesk } from './fake-runtime.ts';
import { aSnapshot, aView, TWO } from './snapshots.ts';

let certificates: Certificates;
beforeAll(() => {
  certificates = makeCertificates();
});
afterAll(() => certificates.remove());

const servers: ApiServer[] = [];
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => server.close()));
});

const listen = { host: '127.0.0.1', port: 0 };

function tlsOf({ serverCert, serverKey, ca }: Certificates, more: Partial<ApiTls> = {}): ApiTls {
  return { certFile: serverCert, keyFile: serverKey, keyPassword: undefined, caFile: ca, ...more };
}

async function started(
  settings: Partial<ApiSettings> = {},
): Promise<{ readonly server: ApiServer; readonly port: number }> {
  const server = createApiServer(new FakeDesk(aSnapshot({ view: aView(TWO) })), {
    configApi,
    listen,
    tls: tlsOf(certificates),
    ...settings,
    scope: 'batman',
    name: 'postgresql0',
    log: { log: () => undefined },
  });
  servers.push(server);
  await server.start();
  return { server, port: server.address()?.port ?? 0 };
}

test('the listener closes at once, even with an unfinished TLS handshake', async () => {
  const { server, port } = await started();
  const silent = connect(port, '127.0.0.1');
  silent.on('error', () => undefined);
  await once(silent, 'connect');
  // A response on a second connection shows that the first was accepted.
  await expect(fetch(`https://127.0.0.1:${port}/`)).rejects.toThrow('fetch failed');
  const closed = server.close().then(() => 'closed');
  const late = new Promise((resolve) => setTimeout(resolve, 3_000, 'late'));
  expect(await Promise.race([closed, late])).toBe('closed');
});

test.each([
  ['handshake', { handshakeTimeoutMs: 50 }],
  ['request', { requestTimeoutMs: 50, tls: undefined }],
])(
  'a client that stalls in the %s is disconnected after the configured time',
  async (_, settings) => {
    const { port } = await started(settings);
    const client = connect(port, '127.0.0.1').on('error', () => undefined);
    if ('tls' in settings) client.write('GET /health HTTP/1.1\r\n');
    // The default of 10 s would outlast the test.
    await once(client.resume(), 'close');
    expect(client.destroyed).toBe(true);
  },
  8_000,
);

/** The statuses of a request that reads and of one that changes; 0: no answer. */
async function statuses(port: number, options: ApiClientOptions = {}): Promise<readonly number[]> {
  const call = apiClient({ caFile: certificates.ca, ...options });
  const replies = await Promise.all([
    call({ method: 'GET', url: `https://127.0.0.1:${port}/patroni`, budgetMs: 5_000 }),
    call({ method: 'POST', url: `https://127.0.0.1:${port}/reload`, budgetMs: 5_000 }),
  ]);
  return replies.map((reply) => (reply.kind === 'answered' ? reply.status : 0));
}

test.each([
  ['none', [200, 202]],
  ['optional', [200, 403]],
  ['required', [0, 0]],
] as const)('verify_client %s', async (verifyClient, withoutOne) => {
  const { port } = await started({ tls: tlsOf(certificates, { verifyClient }) });
  const strange = makeCertificates();
  expect(await statuses(port)).toEqual(withoutOne);
  expect((await statuses(port, { certFile: strange.clientCert, keyFile: strange.clientKey }))[1] === 202).toBe(
    verifyClient === 'none',
  );
  expect(await statuses(port, { certFile: certificates.clientCert, keyFile: certificates.clientKey })).toEqual([
    200, 202,
  ]);
  strange.remove();
});

test('a resumed session without a client certificate cannot modify anything', async () => {
  const { port } = await started({ tls: tlsOf(certificates, { verifyClient: 'optional' }) });
  const agent = new Agent({ ca: readFileSync(certificates.ca) });
  const post = () =>
    new Promise((resolve) => {
      request(`https://127.0.0.1:${port}/reload`, { method: 'POST', agent }, (answer) => {
        const isResumed = (answer.socket as TLSSocket).isSessionReused();
        answer.resume().on('end', () => resolve([isResumed, answer.statusCode]));
      }).end();
    });
  expect([await post(), await post()]).toEqual([
    [false, 403],
    [true, 403],
  ]);
});

test.each([
  [{ allowlist: ['192.0.2.0/24', '::1'] }, 403],
  [{ allowlist: [] }, 403],
  [{ allowlist: ['localhost'] }, 202],
  [{ allowlist: ['127.0.0.0/8'], listen: { host: '*', port: 0 } }, 202],
  [{ allowlist: ['192.0.2.1'], allowsMembers: true }, 202],
])('%j answers a modifying request with %d, and always allows reading', async (settings, status) => {
  expect(await statuses((await started(settings)).port)).toEqual([200, status]);
});

test('a new certificate is used at once, and one that does not fit its key changes nothing', async () => {
  const { server, port } = await started();
  const next = makeCertificates();
  const unfit = { listen, allowlist: [], tls: tlsOf(next, { keyFile: certificates.serverKey }) };
  await expect(server.reconfigure(unfit)).rejects.toThrow(/mismatch/);
  expect(await statuses(port)).toEqual([200, 202]);
  await server.reconfigure({ listen, tls: tlsOf(next) });
  expect([await statuses(port), await statuses(port, { caFile: next.ca })]).toEqual([
    [0, 0],
    [200, 202],
  ]);
  next.remove();
});

test('a client that keeps its connection notices a certificate that it cannot verify', async () => {
  const { server, port } = await started();
  const callApi = periodic(apiClient({ caFile: certificates.ca }));
  const call = () => callApi({ method: 'GET', url: `https://127.0.0.1:${port}/patroni`, budgetMs: 5_000 });
  expect(await call()).toMatchObject({ kind: 'answered' });
  const next = makeCertificates();
  await server.reconfigure({ listen, tls: tlsOf(next) });
  next.remove();
  expect(await call()).toMatchObject({ kind: 'unreachable' });
});

test('a failed rebind keeps the old listener, and a successful one applies the new headers', async () => {
  const { server, port } = await started();
  const other = await started();
  await server.reconfigure({ listen: { ...listen, port }, extraHeaders: { 'X-Site': 'a' } });
  await expect(server.reconfigure({ listen: { ...listen, port: other.port } })).rejects.toThrow('EADDRINUSE');
  expect((await fetch(`http://127.0.0.1:${port}/`)).headers.get('x-site')).toBe('a');
});

test('the metrics say when the served certificate expires, and only with TLS', async () => {
  const expiry = async (scheme: string, settings: Partial<ApiSettings> = {}) => {
    const { port } = await started(settings);
    const call = { method: 'GET', url: `${scheme}://127.0.0.1:${port}/metrics`, budgetMs: 5_000 } as const;
    const reply = await apiClient({ caFile: certificates.ca })(call);
    expect(reply).toMatchObject({ status: 200 });
    return /^patroni_restapi_certificate_expiry\{.*} (\d+)$/m.exec(reply.body)?.[1];
  };
  const { validTo } = new X509Certificate(readFileSync(certificates.serverCert));
  expect(await expiry('https')).toBe(String(Date.parse(validTo) / 1000));
  expect(await expiry('http', { tls: undefined })).toBeUndefined();
});
