// Recovers and promotes a copy on each PostgreSQL version. A lone server is enough for that, without an agent or etcd.
import { appendFileSync } from 'node:fs';
import { Client } from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Host } from '../../../src/features/restore/host.ts';
import { endInspection, inspect } from '../../../src/features/restore/inspect.ts';
import type { Target } from '../../../src/features/restore/request.ts';
import { AS_POSTGRES, findServerOwner } from '../../../src/lab/process/postgres-account.ts';
import { run, runChecked } from '../../../src/lab/process/run.ts';
import { view } from '../../support/core-builders.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { realClock } from '../../support/real-clock.ts';
import { scratchDirectory } from '../../support/restores.ts';

const PORT = 5432;

async function valueOf(host: string, port: number, statement: string): Promise<string> {
  const client = new Client({ host, port, user: 'postgres', database: 'postgres' });
  await client.connect();
  try {
    return String((await client.query<{ value: unknown }>(statement)).rows[0]?.value);
  } finally {
    await client.end();
  }
}

function hostAt(dir: string, binDir: string, majorVersion: number): Host {
  const owner = findServerOwner();
  const postgresql = {
    database: 'postgres',
    parameters: {},
    superuser: { username: 'postgres' },
    replication: { username: 'replicator' },
  };
  const cluster = { view: view({ initialize: { value: undefined, revision: 0 } }) };
  const context = {
    scope: 'demo',
    name: 'a',
    dir: `${dir}/state`,
    clock: realClock,
    publish: () => undefined,
    cluster: () => cluster,
    dcs: { read: () => Promise.resolve(cluster) },
  };
  const member = { runAs: owner && { ...owner, user: 'postgres' }, config: () => ({ postgresql }) };
  return {
    context,
    member,
    dataDir: `${dir}/data`,
    binaries: { dir: binDir, majorVersion },
    signal: new AbortController().signal,
  } as unknown as Host;
}

describe.each([13, 14, 15, 16, 17, 18])('PostgreSQL %i', (version) => {
  const binDir = binDirOf(version) ?? '';

  test.skipIf(binDir === '')('a copy reaches its target, also after max_connections was raised', async () => {
    const dir = scratchDirectory('archive', 'state');
    const command = (name: string, ...args: readonly string[]) => [...AS_POSTGRES, `${binDir}/${name}`, ...args];
    const pgCtl = (action: string) => command('pg_ctl', action, '-w', '-D', `${dir}/data`, '-l', `${dir}/log`);
    const sql = (statement: string): Promise<string> => valueOf(dir, PORT, statement);
    await runChecked(command('initdb', '-N', '-U', 'postgres', '--wal-segsize=1', '-D', `${dir}/data`));
    const settings = {
      listen_addresses: '',
      unix_socket_directories: dir,
      archive_mode: 'on',
      archive_command: `cp %p ${dir}/archive/%f`,
      fsync: 'off',
    };
    appendFileSync(
      `${dir}/data/postgresql.conf`,
      Object.entries(settings)
        .map(([name, text]) => `${name} = '${text}'\n`)
        .join(''),
    );
    onTestFinished(async () => void (await run(pgCtl('stop'))));
    await runChecked(pgCtl('start'));
    await sql('create table orders as select generate_series(1, 100) as id');
    await runChecked(
      command(
        'pg_basebackup',
        '-h',
        dir,
        '-U',
        'postgres',
        '-D',
        `${dir}/base`,
        '-Ft',
        '-z',
        '-N',
        '--checkpoint=fast',
      ),
    );
    await sql('alter system set max_connections = 150');
    await runChecked(pgCtl('restart'));
    await sql('delete from orders where id > 50');
    const time = await sql(
      `select to_char(clock_timestamp() at time zone 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"') as value`,
    );
    await sql('truncate orders');
    const host = hostAt(dir, binDir, version);
    const countAt = async (target: Target): Promise<string> => {
      const request = { target, inspect: true, from_basebackup: `${dir}/base`, wal_archive: `${dir}/archive` };
      const { port } = await inspect(host, request, () => undefined);
      const count = await valueOf(`${dir}/state`, port, 'select count(*) as value from orders').catch(String);
      await endInspection(host);
      return count;
    };

    expect(await countAt({ kind: 'time', value: time })).toBe('50');
    expect(await countAt({ kind: 'latest', value: '' })).toBe('0');
    await expect(countAt({ kind: 'xid', value: '999999' })).rejects.toMatchObject({ problem: { code: 'KN0231' } });
  });
});
