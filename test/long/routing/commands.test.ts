// The generated files on real proxies, without a router: password lookups, and TLS on every connection.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { KORNAK } from '../../../src/local/cluster/product.ts';
import { findServerOwner, giveTo } from '../../../src/local/process/postgres-account.ts';
import { run } from '../../../src/local/process/run.ts';
import { newClient } from '../../../src/local/writer/session.ts';
import { LONG_LEASE, ownCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { PASSWORDS } from '../../support/kornak-cluster.ts';
import { NEEDS_PROXIES, ownProxies } from '../../support/routing.ts';
import { DriverRig } from './driver-rig.ts';

test('applications log in with their own passwords and TLS, in old and new databases', async ({ skip }) => {
  skip(...NEEDS_PROXIES);
  const rig = new DriverRig();
  const { caFile, certFile, keyFile } = rig.certificates();
  const serverKey = join(rig.dir, 'server.key');
  writeFileSync(serverKey, readFileSync(keyFile), { mode: 0o600 });
  giveTo(findServerOwner(), serverKey);
  const parameters = { ssl: 'on', ssl_cert_file: certFile, ssl_key_file: serverKey };
  const cluster = await ownCluster({
    members: ['a'],
    dcs: { kornak: LONG_LEASE },
    parameters,
    firstHbaLines: ['host all veteran all md5'],
  });
  const [primary] = await startMembers(cluster);
  await primary.sql(
    "create role app login password 'secret'; create role expired login password 'secret' valid until '2000-01-01'",
  );
  await primary.sql("set password_encryption = md5; create role veteran login password 'secret'");
  await primary.sql('create database "old db"');
  await primary.sql('revoke connect on database "old db" from public; grant connect on database "old db" to app');
  const proxies = await ownProxies(cluster);
  await proxies.configure();
  await primary.sql('create database new');

  const generate = (...flags: readonly string[]) =>
    run(KORNAK.ctl(primary.file, 'pgbouncer', 'generate', '--create-auth', ...flags), {
      env: { PGPASSWORD: PASSWORDS.superuser },
    });
  expect((await generate('--auth-file', join(rig.dir, 'other'))).stderr).toContain('KN0408');
  const { write, pgbouncer } = proxies.ports;
  const { stdout } = await generate(
    ...`--bind 127.0.0.1 --port ${pgbouncer} --socket-dir= --haproxy-port ${write}`.split(' '),
    `--auth-file=${proxies.authFile}`,
    `--cert-file=${certFile}`,
    `--key-file=${keyFile}`,
    `--server-ca-file=${caFile}`,
  );
  writeFileSync(proxies.pgbouncer.file, stdout);
  await Promise.all([proxies.haproxy.start(), proxies.pgbouncer.start()]);
  expect((await cluster.ctl('haproxy', 'check', proxies.haproxy.file)).code).toBe(0);

  const usesTls = async (port: 'write' | 'pgbouncer', user: string, database: string, password = 'secret') => {
    const config = {
      database,
      options: '',
      ssl: { ca: readFileSync(caFile), host: '127.0.0.1' },
      connectionTimeoutMillis: 20_000,
    };
    const client = newClient({ ...proxies.target(port), user, password }, config);
    onTestFinished(() => client.end());
    await client.connect();
    const { rows } = await client.query<{ ssl: boolean }>('select ssl from pg_stat_ssl where pid = pg_backend_pid()');
    return rows[0]?.ssl;
  };
  expect([await usesTls('write', 'app', 'new'), await usesTls('pgbouncer', 'app', 'new')]).toEqual([true, true]);
  expect(await usesTls('pgbouncer', 'app', 'old db')).toBe(true);
  expect(await usesTls('pgbouncer', 'veteran', 'new')).toBe(true);
  await expect(usesTls('pgbouncer', 'veteran', 'new', 'wrong')).rejects.toThrow('authentication failed');
  await expect(usesTls('pgbouncer', 'app', 'new', 'wrong')).rejects.toThrow('authentication failed');
  await expect(usesTls('pgbouncer', 'expired', 'new')).rejects.toThrow(/no such user|authentication failed/);
});
