import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { requestedRecipe } from '../../../src/features/dashboard/connect.ts';
import { endpointsOf } from '../../../src/setup/render/endpoints-file.ts';
import { aSession, BATMAN } from '../ctl/a-session.ts';
import { specOf } from '../setup/fixtures.ts';

const pem = (kind) => `-----BEGIN ${kind}-----\nAAAA\n-----END ${kind}-----\n`;

function answer(query, authority, more = {}) {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-connect-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const file = join(dir, 'endpoints.json');
  const caFile = join(dir, 'ca.crt');
  writeFileSync(file, JSON.stringify({ ...endpointsOf({ spec: specOf([1, 2, 3]) }), caFile, ...more }));
  if (authority !== undefined) writeFileSync(caFile, authority);
  return requestedRecipe({ cluster: 'shop' }, { driver: 'psql', mode: 'session', ...query }, file);
}

test('the local proxy is offered, and comes with its file and the settings for it', async () => {
  expect(await answer({})).toMatchObject({ offersLocalProxy: true, text: expect.stringContaining('10.0.0.3:5000') });
  expect(await answer({ 'local-proxy': 'true' })).toMatchObject({
    text: expect.stringContaining('@127.0.0.1:5000/'),
    haproxy: expect.stringContaining('server n3 10.0.0.3:5000'),
  });
  expect(await answer({}, undefined, { proxy: undefined })).toMatchObject({ offersLocalProxy: false });
});

test("the CA's certificates are offered, and never a key in their file", async () => {
  const { caCertificate } = await answer({}, pem('CERTIFICATE') + pem('PRIVATE KEY') + pem('CERTIFICATE'));
  expect(caCertificate).toBe(pem('CERTIFICATE').repeat(2));
});

test('an unreadable CA gives a warning beside the settings', async () => {
  expect((await answer({})).warnings).toContainEqual(expect.stringMatching(/ca\.crt cannot be read \(ENOENT\)/));
});

test("without setup, the settings verify the server with the CA of the member's file, which is offered", async () => {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-connect-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const caFile = join(dir, 'root.crt');
  writeFileSync(caFile, pem('CERTIFICATE'));
  const { dcs } = aSession({ clusters: { batman: BATMAN } });
  const source = { cluster: 'batman', dcs, serverTls: { caFile, mode: 'verify-full' } } as const;
  expect(await requestedRecipe(source, { driver: 'psql', mode: 'session' }, join(dir, 'none'))).toMatchObject({
    text: expect.stringMatching(/sslmode=verify-full.*root\.crt/),
    caCertificate: pem('CERTIFICATE'),
  });
});
