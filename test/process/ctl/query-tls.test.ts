import { once } from 'node:events';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { connected } from '../../../src/ctl/commands/query/sql-client.ts';
import { makeCertificates } from '../../support/certificates.ts';

const own = makeCertificates();
const foreign = makeCertificates();
const SSL_REQUEST_BYTES = 8;

/** An ErrorResponse, which shows how far the client has come. */
function refuse(socket: Socket, message: string): void {
  const fields = Buffer.from(`SFATAL\0C53300\0M${message}\0\0`);
  socket.end(Buffer.concat([Buffer.from([0x45, 0, 0, 0, fields.length + 4]), fields]));
}

const server = createServer((socket) => {
  socket.on('error', () => undefined);
  socket.once('data', (first) => {
    if (first.length > SSL_REQUEST_BYTES) return refuse(socket, 'unencrypted');
    socket.write('S');
    const identity = { cert: readFileSync(own.serverCert), key: readFileSync(own.serverKey) };
    const secure = new TLSSocket(socket, { isServer: true, ...identity }).on('error', () => undefined);
    secure.once('data', () => refuse(secure, 'over TLS'));
  });
});

beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
afterAll(() => {
  server.close();
  own.remove();
  foreign.remove();
});

const UNVERIFIED = /certificate/;

test.each<[string, { mode?: string; root?: string; inHome?: string }, RegExp]>([
  ['uses TLS by default', {}, /over TLS/],
  ['can do without TLS', { mode: 'disable' }, /unencrypted/],
  ['verifies with PGSSLROOTCERT', { mode: 'verify-full', root: own.ca, inHome: foreign.ca }, /over TLS/],
  ['refuses a server from another authority', { mode: 'verify-full', root: foreign.ca }, UNVERIFIED],
  ['verifies with ~/.postgresql/root.crt', { mode: 'verify-ca', inHome: foreign.ca }, UNVERIFIED],
  ["verifies with the system's authorities if there is no root certificate", { mode: 'verify-full' }, /over TLS/],
  ['does not drop TLS if PGSSLROOTCERT is another authority', { root: foreign.ca }, UNVERIFIED],
  ['does not drop TLS if ~/.postgresql/root.crt is another authority', { inHome: foreign.ca }, UNVERIFIED],
  ['never falls back if TLS is required', { mode: 'require', inHome: foreign.ca }, UNVERIFIED],
  ['refuses a root certificate without an end', { root: '/dev/zero' }, /larger than/],
])('query %s', async (_, { mode, root, inHome }, outcome) => {
  const home = mkdtempSync(join(tmpdir(), 'kornak-home-'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(home, { recursive: true });
  });
  mkdirSync(join(home, '.postgresql'));
  if (inHome !== undefined) copyFileSync(inHome, join(home, '.postgresql/root.crt'));
  vi.stubEnv('HOME', home).stubEnv('SSL_CERT_FILE', own.ca).stubEnv('PGSSLMODE', mode).stubEnv('PGSSLROOTCERT', root);
  const { port } = server.address() as AddressInfo;
  expect(await connected('pg1', { host: '127.0.0.1', port, user: 'a', password: undefined })).toMatchObject({
    message: expect.stringMatching(outcome),
  });
});
