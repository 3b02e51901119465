import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { dirname } from 'node:path';
import { connect, createServer, type PeerCertificate } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { tlsOptions } from '../../../src/system/libpq-tls.ts';
import { makeCertificates } from '../../support/certificates.ts';

test.each([
  ['10.0.0.1', undefined, true],
  ['10.0.0.1', 'DNS:db.example.com', true],
  ['db', 'DNS:10.0.0.1', true],
  ['10.0.0.1', 'IP Address:10.0.0.2', false],
  ['10.0.0.11', undefined, false],
])('verify-full for 10.0.0.1, with the common name %s and the names %s: %s', async (CN, subjectaltname, isAccepted) => {
  const login = { username: 'shop', password: undefined, options: { sslmode: 'verify-full', sslrootcert: 'system' } };
  const { checkServerIdentity } = await tlsOptions('10.0.0.1', login);
  const error = checkServerIdentity?.('10.0.0.1', { subject: { CN }, subjectaltname } as PeerCertificate);
  expect(error === undefined).toBe(isAccepted);
});

test.each([
  ['true', 'accepted'],
  ['ca -revoke server.crt', 'CERT_REVOKED'],
])('the second list in a file counts: after "%s", the result is %s', async (command, expected) => {
  const own = makeCertificates();
  onTestFinished(() => own.remove());
  const sslcrl = `${own.ca}.crl`;
  const script = `printf '[ca]\\ndefault_ca=own\\n[own]\\ndatabase=index\\ndefault_md=sha256\\ndefault_crl_days=1' >ca.cnf; touch index
    openssl req -x509 -key ca.key -subj /CN=other -out other.crt
    openssl ca -config ca.cnf -cert other.crt -keyfile ca.key -gencrl >${sslcrl}
    ca() { openssl ca -config ca.cnf -cert ca.crt -keyfile ca.key "$@"; }
    ${command}; ca -gencrl >>${sslcrl}`;
  execFileSync('bash', ['-ec', script], { cwd: dirname(own.ca), stdio: 'pipe' });
  const server = createServer({ cert: readFileSync(own.serverCert), key: readFileSync(own.serverKey) });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');

  const login = {
    username: 'shop',
    password: undefined,
    options: { sslmode: 'verify-ca', sslrootcert: own.ca, sslcrl },
  };
  const { port } = server.address() as AddressInfo;
  const socket = connect({ host: '127.0.0.1', port, ...(await tlsOptions('127.0.0.1', login)) });
  const result = await once(socket, 'secureConnect').then(
    () => 'accepted',
    (error: NodeJS.ErrnoException) => error.code,
  );
  socket.end();
  expect(result).toBe(expected);
});
