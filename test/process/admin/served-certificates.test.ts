// What a member reports about its certificates, depending on what its servers present.
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer as createTlsServer } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { ADMIN_ERRORS } from '../../../src/errors/features/admin.ts';
import { type AdminContext, readMemberFiles } from '../../../src/features/admin/admin-member.ts';
import { createAuthority, issueCertificate } from '../../../src/features/admin/tls/authority.ts';
import { installCertificates, installedCertificates } from '../../../src/features/admin/tls/installed.ts';
import { realClock } from '../../support/real-clock.ts';

const authority = await createAuthority('shop', new Date());
const issue = () => issueCertificate(authority, { commonName: 'a', hosts: ['127.0.0.1'] }, new Date());
const pair = await issue();
const other = await issue();

const presenting = ({ certificate: cert, key }: typeof pair): Server => createTlsServer({ cert, key });
const withoutTls = (): Server => createServer((socket) => socket.on('error', () => undefined).end('HTTP/1.1 400'));

/** A member whose REST API is `server`, and whose PostgreSQL is stopped. Its waits end after the first look. */
async function memberWith(server: Server): Promise<AdminContext> {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-served-'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => rm(dir, { recursive: true }).finally(() => server.close()));
  for (const name of ['api', 'server']) {
    await writeFile(join(dir, `${name}.crt`), pair.certificate);
    await writeFile(join(dir, `${name}.key`), pair.key, { mode: 0o600 });
  }
  const listen = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const configPaths = [join(dir, 'member.yml')];
  await writeFile(
    join(dir, 'member.yml'),
    `scope: shop
name: a
etcd3: {host: '127.0.0.1:1'}
restapi: {listen: '${listen}', certfile: ${dir}/api.crt, keyfile: ${dir}/api.key}
postgresql:
  listen: 127.0.0.1:1
  data_dir: ${dir}
  parameters: {ssl: 'on'}
  authentication: {superuser: {username: postgres, password: a}, replication: {username: replicator, password: b}}
`,
  );
  const { config } = await readMemberFiles('a', configPaths);
  const member = {
    config: () => config,
    configPaths,
    dataDir: dir,
    reload: () => undefined,
    sql: () => Promise.reject(new Error('down')),
  };
  return {
    name: 'a',
    member,
    settings: () => ({}),
    clock: realClock,
    signal: AbortSignal.abort(),
  } as unknown as AdminContext;
}

test.each([
  ['presents it', () => presenting(pair), undefined, undefined],
  ['presents another', () => presenting(other), 'the server has not loaded it', undefined],
  ['has no TLS', withoutTls, undefined, 'restapi did not answer with TLS'],
])('the certificate of a server that %s; a stopped PostgreSQL is no failure', async (_, server, defect, unchecked) => {
  expect(await installedCertificates(await memberWith(server()))).toMatchObject([
    { services: ['postgresql'], defect: undefined, unchecked: undefined },
    { services: ['restapi'], defect, unchecked },
  ]);
});

test('a renewal fails if a running server does not show its certificate, but not if PostgreSQL is stopped', async () => {
  const context = await memberWith(withoutTls());
  await installCertificates(context, [{ service: 'postgresql', ...other }], false);
  await expect(installCertificates(context, [{ service: 'restapi', ...other }], false)).rejects.toMatchObject({
    problem: { code: ADMIN_ERRORS.certificateUnchecked.code },
  });
});
