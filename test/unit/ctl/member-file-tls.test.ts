import { expect, test } from 'vitest';
import { clusterRecipe } from '../../../src/client/connect/cluster-recipe.ts';
import { loadCtlConfig } from '../../../src/client/ctl-config.ts';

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
