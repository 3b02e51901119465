import { expect, test } from 'vitest';
import { clusterRecipe } from '../../../src/client/connect/cluster-recipe.ts';
import { loadCtlConfig } from '../../../src/client/ctl-config.ts';
import { generateHaproxy } from '../../../src/features/routing/cli/haproxy.ts';
import { generatePgbouncer } from '../../../src/features/routing/cli/pgbouncer.ts';
import { healthyView } from '../../support/alert-builders.ts';
import { member } from '../../support/core-builders.ts';

async function serverTlsIn(replication: object) {
  const file = { etcd3: { host: 'localhost' }, postgresql: { data_dir: '/data', authentication: { replication } } };
  const options = { configFile: undefined, dcsUrl: undefined, isInsecure: false };
  return (await loadCtlConfig(options, { PATRONI_CONFIGURATION: JSON.stringify(file) })).serverTls;
}

test.each([
  [
    { sslrootcert: '/ca.crt', sslmode: 'verify-full' },
    { caFile: '/ca.crt', mode: 'verify-full' },
  ],
  [
    { sslrootcert: 'ca.crt', sslmode: 'require' },
    { caFile: '/data/ca.crt', mode: 'verify-ca' },
  ],
  [{ sslrootcert: '/ca.crt', sslmode: 'disable' }, undefined],
  [{ sslmode: 'require' }, undefined],
])('the role %j verifies the server with %j', async (role, tls) => {
  expect(await serverTlsIn(role)).toEqual(tls);
});

test.each([
  ['psql', undefined, 'sslmode=verify-ca&sslrootcert=/ca.crt'],
  ['psql', '/own.crt', 'sslmode=verify-full&sslrootcert=/own.crt'],
  ['node-postgres', undefined, 'readFileSync("/ca.crt"), checkServerIdentity'],
] as const)('through a proxy, %s with --ca-file %s gets %s', async (driver, caFile, expected) => {
  const dcs = { read: () => Promise.reject(new Error('unused')), clusters: () => Promise.resolve([]) };
  const source = {
    cluster: 'shop',
    dcs,
    serverTls: await serverTlsIn({ sslrootcert: '/ca.crt', sslmode: 'verify-full' }),
  };
  const { text } = await clusterRecipe(
    source,
    { driver, mode: 'session', caFile, hosts: ['proxy:5000'] },
    '/none/endpoints.json',
  );
  expect(text).toContain(expected);
});

async function generated(generate: typeof generateHaproxy | typeof generatePgbouncer, flags: object): Promise<string> {
  const printed: string[] = [];
  const view = healthyView({ members: [member('a', { role: 'primary', apiUrl: 'https://a:8008/patroni' })] });
  const session = {
    dcs: { read: () => Promise.resolve({ view }) },
    terminal: { out: (text: string) => printed.push(text), talk: () => undefined },
    serverTls: { caFile: '/ca.crt', mode: 'verify-full' },
    apiCaFile: '/api-ca.crt',
  };
  await generate('shop', { pgbouncerVersion: '1.24.0', ...flags }, session as never);
  return printed.join('\n');
}

test("the proxies verify the members with the file's CAs, unless a flag says otherwise", async () => {
  expect(await generated(generateHaproxy, {})).toContain('verify required ca-file /api-ca.crt');
  expect(await generated(generateHaproxy, { caFile: '/own.crt' })).toContain('verify required ca-file /own.crt');
  expect(await generated(generatePgbouncer, {})).toContain(
    'server_tls_sslmode = verify-ca\nserver_tls_ca_file = /ca.crt',
  );
  expect(await generated(generatePgbouncer, { serverSslmode: 'disable' })).not.toContain('/ca.crt');
});
