// A dump from a newer PostgreSQL than the cluster's.
import { chmodSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { DUMP_ERRORS } from '../../../src/errors/features/dump.ts';
import { restoreDump } from '../../../src/features/dump/restore.ts';
import { LoneServer, TASK } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';

describeVersions([17], 'a dump from PostgreSQL %i', (version) => {
  test('is refused on 15 as one from a newer version, in each format', async () => {
    const [source, server] = await Promise.all([LoneServer.start(version), LoneServer.start(15)]);
    await source.sql('create table orders as select 1 as value');
    const file = `${server.dir}/shop.dump`;
    for (const format of ['plain', 'custom']) {
      writeFileSync(file, '');
      chmodSync(file, 0o666);
      await source.run('pg_dump', '--format', format, '--file', file);
      await expect(restoreDump(server.dumpContext(server.dir), { file, as: 'copy' }, TASK)).rejects.toMatchObject({
        problem: { code: DUMP_ERRORS.fromNewerVersion.code },
      });
    }
  });
});
