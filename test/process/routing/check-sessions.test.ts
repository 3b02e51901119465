// A real HAProxy checks a TLS server with the options that setup renders.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { programsMissing } from '../../../lab/process/programs-missing.ts';
import {
  observeServers,
  readServerOptions,
  runCommands,
} from '../../../src/features/routing/haproxy/runtime-socket.ts';
import { haproxyFiles } from '../../../src/setup/render/proxy-files.ts';
import { type Certificates, makeCertificates } from '../../support/certificates.ts';
import { blueprintOf, specOf } from '../../unit/setup/fixtures.ts';

const WAIT = { timeout: 10_000 };

function renderedOptions(spec = specOf([1]), version?: string): string {
  const packages = new Map(version === undefined ? [] : [['haproxy', version]]);
  const versions = new Map(spec.hosts.map(({ name }) => [name, packages]));
  const [file] = spec.hosts.flatMap((host) => haproxyFiles(host, { ...blueprintOf(spec), versions }));
  return /setenv KORNAK_SERVER_OPTIONS .*/.exec(file?.content ?? '')?.[0] ?? '';
}

function certificates(): Certificates {
  const made = makeCertificates();
  onTestFinished(() => made.remove());
  return made;
}

/** Adds the server at run time, as the router does. `checks` describes the connection of each check. */
async function checked(served: Certificates, ca: string, env = {}) {
  const checks: string[] = [];
  const tls = { cert: readFileSync(served.serverCert), key: readFileSync(served.serverKey) };
  const server = createServer(tls, (request, response) => {
    const socket = request.socket as TLSSocket;
    checks.push(`${socket.getProtocol()} ${socket.isSessionReused() ? 'resumed' : 'new'}`);
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const socket = join(dirname(ca), 'admin.sock');
  const file = join(dirname(ca), 'haproxy.cfg');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const options = renderedOptions()
    .replace(/ca-file [^ "]+/, `ca-file ${ca}`)
    .replace('inter 2s', 'inter 500ms');
  const backends = `backend unused\nserver a ${address} check-ssl "\${KORNAK_SERVER_OPTIONS[*]}"\nbackend b\noption httpchk GET /`;
  const global = `global\nnbthread 1\nstats socket ${socket} level admin\n${options}`;
  writeFileSync(
    file,
    `${global}\ndefaults\nbalance roundrobin\ntimeout connect 5s\ntimeout server 5s\ntimeout check 5s\n${backends}\n`,
  );
  const haproxy = spawn('haproxy', ['-f', file], { stdio: 'ignore', env: { ...process.env, ...env } });
  onTestFinished(() => void haproxy.kill('SIGKILL'));
  await vi.waitUntil(() => existsSync(socket), WAIT);
  const add = `add server b/a ${address} check check-ssl ${await readServerOptions(socket)}`;
  await runCommands(socket, [add, 'enable health b/a', 'enable server b/a']);
  const lastCheck = async () => (await observeServers(socket)).find(({ backend }) => backend === 'b')?.lastCheck;
  return { checks, lastCheck };
}

test.skipIf(programsMissing('haproxy'))('before HAProxy 3.2, only the first check needs a key exchange', async () => {
  const own = certificates();
  const { checks, lastCheck } = await checked(own, own.ca);
  await vi.waitUntil(() => checks.length >= 3, WAIT);
  const resumes = /version (2|3\.[01])\./.test(execFileSync('haproxy', ['-v'], { encoding: 'utf8' }));
  const later: unknown = expect.stringContaining(resumes ? 'TLSv1.2 resumed' : 'TLSv1.2');
  expect(checks.slice(0, 3)).toEqual(['TLSv1.2 new', later, later]);
  expect(await lastCheck()).toBe('passed');
});

test.skipIf(programsMissing('haproxy'))('a certificate from another authority fails the check', async () => {
  const { checks, lastCheck } = await checked(certificates(), certificates().ca);
  await vi.waitUntil(async () => (await lastCheck()) === 'failed', WAIT);
  expect(checks).toEqual([]);
});

test.skipIf(programsMissing('haproxy'))("they also pass on a host whose OpenSSL's minimum is TLS 1.3", async () => {
  const own = certificates();
  const file = join(dirname(own.ca), 'openssl.cnf');
  writeFileSync(file, 'openssl_conf=a\n[a]\nssl_conf=b\n[b]\nsystem_default=c\n[c]\nMinProtocol=TLSv1.3\n');
  const { checks, lastCheck } = await checked(own, own.ca, { OPENSSL_CONF: file });
  await vi.waitUntil(async () => (await lastCheck()) === 'passed', WAIT);
  expect(checks[0]).toBe('TLSv1.2 new');
});

test('the checks of an adopted cluster may use any version of TLS', () => {
  const spec = specOf([1]);
  expect(renderedOptions({ ...spec, adopt: { hasRestTls: true } as never })).toMatch(/verify required ca-file \S+"$/);
});

test('the checks are limited to TLS 1.2 unless HAProxy is known to gain nothing from it', () => {
  const versions = [undefined, '2.6.12', '3.0.11', '3.2.0', '3.10.1'];
  const limited = versions.filter((version) => renderedOptions(specOf([1]), version).includes('TLSv1.2'));
  expect(limited).toEqual([undefined, '2.6.12', '3.0.11']);
});
