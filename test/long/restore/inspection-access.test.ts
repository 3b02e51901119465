// Who can log in to an inspected copy, on a lone server with the pg_hba.conf that setup renders.
import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { endInspection, inspect } from '../../../src/features/restore/inspect.ts';
import { findServerOwner, giveTo } from '../../../src/local/process/postgres-account.ts';
import { agentFiles } from '../../../src/setup/render/agent-files.ts';
import { makeCertificates } from '../../support/certificates.ts';
import { LoneServer, valueAt } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { blueprintOf, specOf } from '../../unit/setup/fixtures.ts';

const REFUSED = { code: '28000' };
const WRONG_PASSWORD = { code: '28P01' };
const COUNT = 'select count(*) as value from orders';

function setupRules(): string {
  const blueprint = blueprintOf(specOf([1, 2, 3]));
  const files = blueprint.hosts.slice(0, 1).flatMap((host) => agentFiles(host, blueprint));
  const config = parse(files.find(({ content }) => content.includes('pg_hba:'))?.content ?? '');
  return config.postgresql.pg_hba.join('\n');
}

async function start(version: number) {
  const server = await LoneServer.start(version, undefined, { password_encryption: 'scram-sha-256' });
  await server.sql(`create table orders as select generate_series(1, 3) as id; create table salaries ();
    create role readers; grant select on orders to readers`);
  for (const name of ['analyst', 'renewed', 'dropped', 'disabled', 'limited', 'expired', 'excluded', 'demoted'])
    await server.sql(
      `create role ${name} login ${name === 'demoted' ? 'superuser' : ''} password 'known' in role readers`,
    );
  for (const name of ['closed', 'gone', 'renamed']) await server.sql(`create database ${name}`);
  await server.sql("create role team in role readers; create role teammate login password 'known' in role team");
  await server.takeBaseBackup();
  await server.sql("select pg_create_restore_point('before')");

  // The files have PostgreSQL's default names, which are relative to the data directory, and they are not in the backup.
  const certificates = makeCertificates();
  onTestFinished(() => certificates.remove());
  const key = `${server.dataDir}/server.key`;
  copyFileSync(certificates.serverCert, `${server.dataDir}/server.crt`);
  copyFileSync(certificates.serverKey, key);
  giveTo(findServerOwner(), key);
  await server.sql('alter system set ssl = on');
  await server.pgCtl('restart');
  // The test's own process is not the account postgres, which setup's first rule admits.
  writeFileSync(`${server.dataDir}/pg_hba.conf`, `local all postgres trust\n${setupRules()}\n`);

  const open = async () => {
    const host = server.restoreHost();
    onTestFinished(async () => void (await endInspection(host)));
    const request = { target: { kind: 'name', value: 'before' }, inspect: true, ...server.source } as const;
    const copy = await inspect(host, request, () => undefined);
    const as = (user: string, text = COUNT, change = {}) => {
      const address = {
        host: '127.0.0.1',
        port: copy.port,
        user,
        password: 'known',
        ssl: { rejectUnauthorized: false },
      };
      return valueAt({ ...address, ...change }, text);
    };
    return { copy, as, asSuperuser: (text: string) => valueAt({ host: copy.socket_dir, port: copy.port }, text) };
  };
  return { server, key, open };
}

describeVersions([13, 15, 19], 'an inspected copy on PostgreSQL %i', (version) => {
  test('admits a read-only user with its own password and rights, and nobody whom the cluster refuses', async () => {
    const { server, open } = await start(version);
    await server.sql(`alter role renewed password 'new'; drop role dropped; alter role disabled nologin;
      alter role expired valid until '2020-01-01'; revoke readers from excluded; alter role demoted nosuperuser;
      alter role limited connection limit 0`);

    const { copy, as, asSuperuser } = await open();

    expect(await as('analyst')).toBe('3');
    expect(copy.tls).toBe(true);
    await expect(as('analyst', 'table salaries')).rejects.toMatchObject({ code: '42501' });
    await expect(as('analyst', COUNT, { password: 'wrong' })).rejects.toMatchObject(WRONG_PASSWORD);
    await expect(as('analyst', COUNT, { ssl: false })).rejects.toMatchObject(REFUSED);
    expect(await asSuperuser("select rolname as value from pg_roles where rolname = 'dropped'")).toBe('dropped');
    expect(await as('renewed', COUNT, { password: 'new' })).toBe('3');
    for (const user of ['renewed', 'expired']) await expect(as(user), user).rejects.toMatchObject(WRONG_PASSWORD);
    for (const user of ['dropped', 'disabled', 'limited', 'excluded', 'demoted'])
      await expect(as(user), user).rejects.toMatchObject(REFUSED);
  });

  test('admits to each database only those whom the primary admits to it', async () => {
    const { server, open } = await start(version);
    await server.sql(`revoke connect on database closed from public; grant connect on database closed to renewed;
      revoke readers from team; alter database renamed rename to other; alter role readers rename to viewers`);
    await server.sql('drop database gone');

    const { as } = await open();

    await as('renewed', 'select', { database: 'closed' });
    await as('analyst', 'select', { database: 'renamed' });
    for (const database of ['closed', 'gone'])
      await expect(as('analyst', 'select', { database }), database).rejects.toMatchObject({ code: '42501' });
    await expect(as('teammate')).rejects.toMatchObject(REFUSED);
  });

  test('admits only the superuser if just a replica can be asked', async () => {
    const { server, open } = await start(version);
    writeFileSync(`${server.dataDir}/standby.signal`, '');
    giveTo(findServerOwner(), `${server.dataDir}/standby.signal`);
    await server.pgCtl('restart');

    const { copy, as, asSuperuser } = await open();

    expect(copy).toMatchObject({ tls: true, admits_users: false });
    expect(await asSuperuser(COUNT)).toBe('3');
    await expect(as('analyst')).rejects.toMatchObject(REFUSED);
  });

  test.for(['the key is unreadable', 'the member is down'])('opens without TLS if %s', async (trouble) => {
    const { server, key, open } = await start(version);
    if (trouble === 'the member is down') await server.pgCtl('stop');
    else rmSync(key);

    const { copy, as, asSuperuser } = await open();

    expect(copy.tls).toBe(false);
    expect(await asSuperuser(COUNT)).toBe('3');
    await expect(as('analyst', COUNT, { ssl: false })).rejects.toMatchObject(REFUSED);
  });
});
