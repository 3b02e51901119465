// Taking over a pair that was made synchronous by hand, under a name that no member has.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { appendFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { DEBIAN_BIN_DIR } from '../../../src/local/cluster/product.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { PASSWORDS, prepareCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { pgCtl } from '../../support/pg-ctl.ts';
import { runKornak } from '../../support/run-kornak.ts';

function asPostgres(name: string, ...args: string[]): void {
  const [program = '', ...rest] = [...AS_POSTGRES, join(DEBIAN_BIN_DIR, name), ...args];
  execFileSync(program, rest, { cwd: '/' });
}

async function startByHand(member: TestMember): Promise<void> {
  const lines = `port = ${member.port}\nunix_socket_directories = ''\nfsync = off\n`;
  await appendFile(join(member.dataDir, 'postgresql.conf'), lines);
  await pgCtl(member, 'start');
}

/** `standby` is a part of the standby's connection string. Only the primary has an agent so far. */
async function pair(standby: string, names: string) {
  const cluster = await prepareCluster({ members: ['a', 'b'], dcs: { synchronous_mode: false } });
  onTestFinished(() => cluster.stop());
  const a = cluster.member('a');
  const b = cluster.member('b');
  asPostgres('initdb', '-NA', 'trust', '-U', 'postgres', a.dataDir);
  await startByHand(a);
  await a.sql(`alter role postgres password '${PASSWORDS.superuser}'; create table orders();
    create role replicator replication login password '${PASSWORDS.replication}'`);
  const source = `host=127.0.0.1 port=${a.port} user=replicator password=${PASSWORDS.replication} ${standby}`;
  asPostgres('pg_basebackup', '-RN', '-c', 'fast', '-d', source, '-D', b.dataDir);
  await startByHand(b);
  await a.sql(`alter system set synchronous_standby_names = '${names}'`);
  await a.sql('select pg_reload_conf()');
  const isSynchronous = (name: string) =>
    until(`${name} is synchronous`, async () => {
      const rows = await a.sql("select application_name from pg_stat_replication where sync_state = 'sync'");
      return rows[0]?.['application_name'] === name;
    });
  const takeOverPrimary = async () => {
    a.start();
    await until('a leads', async () => (await a.api('/primary')).status === 200);
  };
  return { a, b, isSynchronous, takeOverPrimary };
}

const files = (member: TestMember) =>
  Promise.all(['postgresql.conf', 'postgresql.auto.conf'].map((name) => readFile(join(member.dataDir, name), 'utf8')));

test('the standby is refused, running or stopped, until the hint has been followed', async () => {
  const { a, b, isSynchronous, takeOverPrimary } = await pair('application_name=standby1', 'standby1');
  await isSynchronous('standby1');
  const { stdout, stderr } = await runKornak([
    '--generate-config',
    '--dsn',
    `host=127.0.0.1 port=${a.port} user=postgres`,
  ]);
  expect.soft(parse(stdout)).toMatchObject({ bootstrap: { dcs: { synchronous_mode: true } } });
  expect.soft(stdout).not.toContain('standby1');
  expect.soft(stderr).toContain('KN1009');
  await takeOverPrimary();

  const before = await files(b);
  for (const [index, isRunning] of [true, false].entries()) {
    if (!isRunning) await pgCtl(b, 'stop');
    b.start();
    await until('b is refused', async () => (await b.log()).split('KN8107').length > index + 1);
    await b.exited();
    expect(await files(b)).toEqual(before);
    expect(existsSync(join(b.dataDir, 'postmaster.pid'))).toBe(isRunning);
    if (!isRunning) await pgCtl(b, 'start');
    await a.sql('insert into orders default values');
  }

  await a.ctl('edit-config', '--force', '--set', 'synchronous_mode=true');
  b.start();
  await isSynchronous('b');
  await a.sql('insert into orders default values');
});

test.each([
  ['the member has the old name', 'application_name=B', 'b'],
  ['both names are listed', '', 'walreceiver, b'],
  ['any name counts', 'application_name=standby1', '*'],
])('the standby is taken over if %s', async (_, standby, names) => {
  const { a, b, isSynchronous, takeOverPrimary } = await pair(standby, names);
  await takeOverPrimary();
  b.start();
  await isSynchronous('b');
  await a.sql('insert into orders default values');
});
