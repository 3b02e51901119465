// An overwriting restore with a tablespace. Members on one machine would share its path, so this uses a lone server.
import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { startRestore } from '../../../src/features/restore/run/operations.ts';
import { HAS_PGBACKREST } from '../../support/backups.ts';
import { leaderKey, member, view } from '../../support/core-builders.ts';
import { archiveInto } from '../../support/lone-repository.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { scratchDirectory } from '../../support/restores.ts';

/** An object whose methods succeed with 1, which is the timeline for a stop of the cluster. */
const SUCCEEDS = new Proxy({}, { get: () => () => Promise.resolve(1) });

test.skipIf(!HAS_PGBACKREST)("the tablespace is replaced, and the member's unarchived WAL is replayed", async () => {
  const server = await LoneServer.start();
  const space = scratchDirectory();
  await server.sql(`create tablespace space location '${space}'`);
  await server.sql('create table orders tablespace space as select 1 as value');
  const run = await archiveInto(server);
  await run('backup');
  await server.sql("alter system set archive_command = ''");
  await server.pgCtl('restart');
  await server.sql('update orders set value = 2');
  await server.sql("select pg_create_restore_point('intact')");
  await server.sql('drop table orders');
  const initialize = {
    value: await server.sql('select system_identifier as value from pg_control_system()'),
    revision: 1,
  };
  await server.pgCtl('stop');
  const cluster = view({
    initialize,
    leader: leaderKey('b'),
    members: [member('b', { role: 'primary', timeline: 2 })],
    // The real stopForOverwrite writes this.
    restore: { value: { run: { member: 'a', overwrites: true } }, revision: 2 } as never,
  });
  const lone = server.restoreHost();
  const host = {
    ...lone,
    context: { ...lone.context, dcs: { read: () => Promise.resolve({ view: cluster }) }, clusterStop: () => SUCCEEDS },
    member: { ...lone.member, stateDir: lone.context.dir, status: () => ({ rule: 'Q08', leader: 'b' }) },
  };

  const request = { target: { kind: 'name', value: 'intact' }, timeline: 1, overwrite: true } as const;
  expect(await startRestore(host as never, request, SUCCEEDS as never)).toMatchObject({ timeline: 2, kept: null });

  await server.pgCtl('start');
  expect(await server.sql('table orders')).toBe('2');
  expect(readdirSync(space)).toEqual([expect.stringMatching(/^PG_/)]);
  expect(readdirSync(server.dir).filter((name) => name.includes('restore-'))).toEqual([]);
  expect(readdirSync(lone.context.dir)).not.toContain('unfinished');
});
