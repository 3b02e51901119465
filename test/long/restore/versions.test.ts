// Recovers and promotes a copy on each PostgreSQL version. A lone server is enough for that, without an agent or etcd.
import { writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { endInspection, inspect } from '../../../src/features/restore/inspect.ts';
import type { Target } from '../../../src/features/restore/request.ts';
import { LoneServer, valueAt } from '../../support/lone-server.ts';
import { binDirOf } from '../../support/postgres-versions.ts';

const LATEST: Target = { kind: 'latest', value: '' };
const COUNT = 'select count(*) as value from orders';

function open(server: LoneServer, target: Target) {
  const host = server.restoreHost();
  onTestFinished(async () => void (await endInspection(host)));
  return inspect(host, { target, inspect: true, ...server.source }, () => undefined);
}

describe.each([13, 14, 15, 16, 17, 18, 19])('PostgreSQL %i', (version) => {
  const isMissing = binDirOf(version) === undefined;

  test.skipIf(isMissing)('a copy reaches its target, also after max_connections was raised', async () => {
    const server = await LoneServer.start(version);
    await server.sql('create table orders as select generate_series(1, 100) as id');
    await server.takeBaseBackup();
    await server.sql('alter system set max_connections = 150');
    await server.pgCtl('restart');
    await server.sql('delete from orders where id > 50');
    const time = await server.sql(
      `select to_char(clock_timestamp() at time zone 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"') as value`,
    );
    await server.sql('truncate orders');
    const countAt = async (target: Target): Promise<string> => {
      const { port, socket_dir: host } = await open(server, target);
      const count = await valueAt({ host, port }, COUNT);
      await endInspection(server.restoreHost());
      return count;
    };

    expect(await countAt({ kind: 'time', value: time })).toBe('50');
    expect(await countAt(LATEST)).toBe('0');
    await expect(countAt({ kind: 'xid', value: '999999' })).rejects.toMatchObject({ problem: { code: 'KN0231' } });
  });
});

// PostgreSQL 16 changed how pg_hba.conf includes files.
describe.each([13, 16, 19])('PostgreSQL %i', (version) => {
  const isMissing = binDirOf(version) === undefined;

  test.skipIf(isMissing)("an inspected copy admits only those whom the member's pg_hba.conf admits", async () => {
    const server = await LoneServer.start(version);
    await server.sql("create role clerk login password 'known'; create role former login password 'known'");
    await server.takeBaseBackup();
    const rules = [
      'local all all reject',
      'hostssl all all 127.0.0.1/32 trust',
      'host all @banned 127.0.0.1/32 reject',
      'host all all 127.0.0.1/32 md5',
    ];
    writeFileSync(`${server.dataDir}/banned`, 'former\n', { mode: 0o644 });
    writeFileSync(`${server.dataDir}/pg_hba.conf`, rules.join('\n'));

    const { port, socket_dir: socketDir } = await open(server, LATEST);

    const logIn = (host: string, user: string, password = 'known'): Promise<string> =>
      valueAt({ host, port, user, password }, 'select current_user as value');
    expect(await logIn('127.0.0.1', 'clerk')).toBe('clerk');
    await expect(logIn('127.0.0.1', 'clerk', 'wrong')).rejects.toMatchObject({ code: '28P01' });
    await expect(logIn('127.0.0.1', 'former')).rejects.toMatchObject({ code: '28000' });
    expect(await logIn(socketDir, 'postgres')).toBe('postgres');
  });
});
