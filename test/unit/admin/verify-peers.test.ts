import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { httpGet } from '../../../src/agent/http-get.ts';
import { peerAccessOf } from '../../../src/config/peer-access.ts';
import { createAuthority, issueCertificate } from '../../../src/features/admin/tls/authority.ts';
import { decodeOver } from '../config/written-config.ts';

it.each([
  [true, 'trusted', '127.0.0.1', 'ok'],
  [true, 'trusted', '10.0.0.2', 'silent'],
  [true, 'unknown', '127.0.0.1', 'silent'],
  [false, 'unknown', '10.0.0.2', 'ok'],
])(
  'with verify_peers %s, a peer whose CA is %s and whose certificate names %s is %s',
  async (isOn, issuer, host, kind) => {
    const now = new Date();
    const trusted = await createAuthority('shop', now);
    const authority = issuer === 'trusted' ? trusted : await createAuthority('shop', now);
    const { certificate: cert, key } = await issueCertificate(authority, { commonName: 'peer', hosts: [host] }, now);
    const dir = await mkdtemp(join(tmpdir(), 'kornak-peers-'));
    const server = createServer({ cert, key }, (_, response) => response.end()).listen(0, '127.0.0.1');
    onTestFinished(async () => {
      server.close();
      await rm(dir, { recursive: true });
    });
    await Promise.all([once(server, 'listening'), writeFile(join(dir, 'ca.crt'), trusted.certificate)]);
    const { config } = decodeOver(`restapi: {cafile: ${dir}/ca.crt}\nkornak: {verify_peers: ${isOn}}`);
    if (config === undefined) throw new Error('the configuration is invalid');
    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/patroni`;
    expect(await httpGet(url, 10_000, peerAccessOf(config))).toMatchObject({ kind });
  },
);
