// What etcd3.verify and its two companions accept, from a member's file down to the connection.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { decodeCtlConfig } from '../../../src/client/ctl-config.ts';
import { etcdOptionsOf } from '../../../src/store/etcd-access.ts';
import { HttpLine } from '../../../src/store/http-line.ts';
import { type Certificates, makeCertificates } from '../../support/certificates.ts';
import { realClock } from '../../support/real-clock.ts';
import { decodeOver } from '../config/written-config.ts';

let certificates: Certificates;
let server: Server;

beforeAll(async () => {
  certificates = makeCertificates('localhost');
  const files = { cert: readFileSync(certificates.serverCert), key: readFileSync(certificates.serverKey) };
  server = createServer(files, (_, response) => response.end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
});
afterAll(() => {
  server.close();
  certificates.remove();
});

async function connects(host: string, cacert: string | undefined, settings: object): Promise<boolean> {
  const url = `https://${host}:${(server.address() as AddressInfo).port}`;
  const { config } = decodeOver(JSON.stringify({ etcd3: { url, cacert, ...settings } }));
  const { tls } = await etcdOptionsOf(config?.etcd ?? expect.fail('invalid'), realClock, () => []);
  const line = new HttpLine(url, tls, realClock);
  const answer = await line.exchange({ method: 'GET', path: '/', headers: {}, body: '' }, realClock.bootMs() + 10_000);
  line.close();
  return answer.kind === 'answered';
}

test.each([
  [{}, [true, false, false]],
  [{ verify: 'maybe', verify_hostname: 'maybe' }, [true, false, false]],
  [{ hostname_checks_common_name: false }, [false, false, false]],
  [{ verify_hostname: false }, [true, true, false]],
  [{ verify: false, verify_hostname: true }, [true, true, true]],
])('%j accepts a matching common name, another name, an unknown CA: %j', async (settings, expected) => {
  const { ca } = certificates;
  expect([
    await connects('localhost', ca, settings),
    await connects('127.0.0.1', ca, settings),
    await connects('localhost', undefined, settings),
  ]).toEqual(expected);
});

test("Node.js's own variable does not turn the check off", async () => {
  vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await connects('localhost', undefined, {})).toBe(false);
});

test.each([
  [{ url: 'https://own:2379' }, 'https://own:2379', 'none'],
  [{ url: 'https://own:2379' }, 'https://other:2379', 'full'],
  [{}, 'https://other:2379', 'none'],
])('with verify: false beside %j, kornakctl -d %s makes the check %s', (address, dcsUrl, check) => {
  const document = { map: { etcd3: { ...address, verify: false } }, places: new Map() };
  const warnings: string[] = [];
  const options = { configFile: undefined, dcsUrl, isInsecure: false };
  expect(decodeCtlConfig({ document, findings: [] }, options, (line) => warnings.push(line)).etcd.check).toBe(check);
  expect(warnings).toHaveLength(check === 'none' ? 1 : 0);
});
