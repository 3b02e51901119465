// A cluster whose REST API has neither TLS nor authentication, and its way to TLS.
import { cp, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { KORNAK } from '../../../src/local/cluster/product.ts';
import { run, runChecked } from '../../../src/local/process/run.ts';
import { LONG_LEASE, ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { PASSWORDS, type TestMember, until } from '../../support/kornak-cluster.ts';
import {
  ctlWithInput,
  passwordsOf,
  reconnectReplicas,
  useCurrentPassword,
  writeOwned,
} from '../../support/secure-cluster.ts';

test('secrets go to a member only from its own machine, until tls init has secured the REST API', async () => {
  const cluster = await ownCluster({
    members: ['a', 'b'],
    dcs: { kornak: LONG_LEASE },
    command:
      () =>
      (...args) => [...AS_POSTGRES, ...KORNAK.agent(...args)],
  });
  const { leader, replica } = await startPair(cluster);
  const inClusterDir = (...args: readonly string[]) =>
    run(['env', '-C', cluster.dir, ...KORNAK.ctl(leader.file, ...args)]);

  const change = { kind: 'create-user', name: 'shop', verifier: 'anything' };
  for (const path of ['access', 'rotation', 'certificates'])
    expect((await leader.api(`/kornak/admin/${path}`, { method: 'POST', body: { change } })).json).toMatchObject({
      code: 'KN0770',
    });
  const create = ['user', 'create', 'Иван "И"', '--password-stdin', '--force'];
  expect(await ctlWithInput(leader, 'пароль\n', ...create)).toMatchObject({ code: 0 });
  expect((await ctlWithInput(leader, 'пароль\n', ...create)).stdout).toBe('Not changed\n');
  expect((await leader.ctl('user', 'list')).stdout).toContain('Иван "И"');
  await leader.sql(`alter role "Иван ""И""" valid until '2020-01-01 00:00Z'`);
  expect((await leader.ctl('user', 'list')).stdout).toContain('2020-01-01T00:00:00Z (expired)');
  const setPassword = () => ctlWithInput(leader, 'new\n', 'user', 'password', ...create.slice(2));
  expect(await setPassword()).toMatchObject({ code: 0, stderr: expect.stringContaining('VALID UNTIL') as string });
  await leader.sql('alter role "Иван ""И""" nologin');
  expect(await setPassword()).toMatchObject({ code: 1, stderr: expect.stringContaining('KN0736') as string });

  const explained = await inClusterDir('secrets', 'rotate', '--force');
  expect(explained).toMatchObject({ code: 1, stderr: expect.stringContaining('KN0752') as string });
  expect(explained.stdout).toContain(`on ${replica.name}: kornakctl -c ${replica.file} secrets stage kornak-rotation-`);
  const file = join(
    cluster.dir,
    (await readdir(cluster.dir)).find((name) => name.startsWith('kornak-rotation-')) ?? '',
  );
  expect(await leader.ctl('secrets', 'stage', file)).toMatchObject({ code: 0 });
  expect((await leader.ctl('secrets', 'rotate', '--resume', '--force')).stderr).toContain('KN0753');
  expect(await leader.ctl('secrets', 'rotate', '--abort', '--force')).toMatchObject({ code: 0 });
  expect(await passwordsOf(leader)).toEqual(Object.values(PASSWORDS));
  for (const member of cluster.members) expect(await member.ctl('secrets', 'stage', file)).toMatchObject({ code: 0 });
  expect(await leader.ctl('secrets', 'rotate', '--resume', '--force')).toMatchObject({ code: 0 });
  const { passwords } = JSON.parse(await readFile(file, 'utf8')) as { passwords: Record<string, string> };
  for (const member of cluster.members) expect(await passwordsOf(member)).toEqual(Object.values(passwords));
  await useCurrentPassword(cluster);
  await reconnectReplicas(cluster, leader);

  const dir = join(cluster.dir, 'tls');
  expect(await leader.ctl('tls', 'init', '--dir', dir, '--force')).toMatchObject({ code: 0 });
  expect((await leader.ctl('tls', 'init', '--dir', dir)).stdout).toContain('Not changed');
  await runChecked(['openssl', 'verify', '-x509_strict', '-CAfile', `${dir}/ca.crt`, `${dir}/hosts/a/pgbackrest.crt`]);
  for (const member of [replica, leader]) await enableTls(member, dir);
  await until(
    'both servers of each member use TLS',
    async () => (await leader.ctl('tls', 'status')).stdout.match(/\| ok /g)?.length === 4,
  );

  const renewAll = ['tls', 'renew', '--dir', dir, '--all', '--force'];
  const unauthenticated = await leader.ctl(...renewAll);
  expect(unauthenticated.stderr).toContain('KN0725');
  expect(unauthenticated.stdout).toContain(`copy ${dir}/hosts/a/restapi.key to ${cluster.member('a').dir}/restapi.key`);
  for (const member of cluster.members) {
    await member.edit({ restapi: { authentication: { username: 'admin', password: 'api-secret' } } });
    member.signal('SIGHUP');
  }
  await until('the members accept certificates', async () => (await leader.ctl(...renewAll)).code === 0);

  await cp(`${dir}/hosts/b/restapi.key`, `${dir}/hosts/a/restapi.key`);
  expect((await leader.ctl('tls', 'renew', '--from', dir, '--force')).stderr).toMatch(/KN0724.*does not match its key/);
  const other = join(cluster.dir, 'other');
  await leader.ctl('tls', 'init', '--dir', other, '--force');
  expect((await leader.ctl('tls', 'renew', '--from', other, '--force')).stderr).toMatch(/KN0724.*its CA is unknown/);
  for (const member of cluster.members)
    await writeOwned(
      member,
      'ca.crt',
      (await readFile(`${dir}/ca.crt`, 'utf8')) + (await readFile(`${other}/ca.crt`, 'utf8')),
    );
  expect(await leader.ctl('tls', 'renew', '--from', other, '--force')).toMatchObject({ code: 0 });
  expect((await leader.ctl('tls', 'renew', '--from', other)).stdout).toContain('Not changed');
  expect(await leader.ctl('tls', 'status')).toMatchObject({ code: 0 });
  expect(await cluster.primary()).toBe(leader);
});

async function enableTls(member: TestMember, dir: string): Promise<void> {
  const copy = async (name: string) =>
    writeOwned(member, name, await readFile(join(dir, 'hosts', member.name, name), 'utf8'));
  await member.edit({
    restapi: { certfile: await copy('restapi.crt'), keyfile: await copy('restapi.key'), cafile: await copy('ca.crt') },
    postgresql: {
      parameters: {
        ssl: true,
        ssl_cert_file: await copy('postgresql.crt'),
        ssl_key_file: await copy('postgresql.key'),
      },
    },
    kornak: { verify_peers: true },
  });
  member.signal('SIGHUP');
}
