// Dumps of the realistic database, on a lone server.
import { writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { createDump } from '../../../src/features/dump/create.ts';
import type { DumpRestoreRequest } from '../../../src/features/dump/request.ts';
import { restoreDump } from '../../../src/features/dump/restore.ts';
import { dropSubscriptions } from '../../../src/features/import/staging/staging.ts';
import { type LoneServer, TASK, withQuery } from '../../support/lone-server.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import {
  addTablespace,
  contentsOf,
  extensionsOf,
  inShop,
  SHOP,
  startLoneShop,
  startPublisher,
} from '../../support/realistic-database.ts';
import { scratchDirectory } from '../../support/restores.ts';

/** Takes a dump, and returns a function that restores from it. */
async function dumped(server: LoneServer, format = 'custom') {
  const context = server.dumpContext(server.dir);
  const file = `${server.dir}/shop.sql`;
  if (format === 'plain') writeFileSync(file, await server.run('pg_dump', SHOP), { mode: 0o644 });
  const source = format === 'plain' ? { file } : { dump: (await createDump(context, [SHOP], TASK)).id };
  return (request: DumpRestoreRequest) => restoreDump(context, { ...source, database: SHOP, ...request }, TASK);
}

async function dropShop(server: LoneServer): Promise<void> {
  await withQuery({ ...server.target, database: SHOP }, (query) => dropSubscriptions(query, SHOP));
  await server.sql(`drop database ${SHOP} with (force)`);
}

describe.each([15, 18])('PostgreSQL %i', (version) => {
  const onServer = test.skipIf(binDirOf(version) === undefined);

  onServer.each(['custom', 'plain'])(
    'a dropped database is restored from a %s dump with equal contents',
    async (format) => {
      const server = await startLoneShop(version, format === 'custom' ? await startPublisher(version) : undefined);
      await addTablespace(server, scratchDirectory());
      await inShop(
        server,
        "create table notes as values ('-- Name: job; Type: TABLE; Schema: cron; Owner: -'), ('next')",
      );
      const before = await contentsOf(server);
      const restore = await dumped(server, format);
      await dropShop(server);

      // A file does not say who administered its roles.
      const { rows } = await restore({ as: SHOP, allow_administered: format === 'plain' });

      if ('cron.job' in before) {
        const paused = await inShop(server, 'update cron.job set active = true where not active returning jobid');
        expect(paused).toHaveLength(format === 'plain' ? 1 : 0);
      }
      expect(await contentsOf(server)).toEqual({ ...before, subscriptions: [] });
      expect(rows).toBeGreaterThan(1900);
    },
  );

  onServer('a table is restored with the rows of all its descendants, which no live table sees', async () => {
    const server = await startLoneShop(version);
    const count = async (table: string) => Number(await server.sql(`select count(*) as value from ${table}`, SHOP));
    const changes = await count('history.changes');
    const restore = await dumped(server);
    await inShop(server, 'delete from readings');

    expect(await restore({ table: 'readings', as: 'old' })).toMatchObject({ rows: 100 });
    expect(await restore({ table: 'history.february' })).toMatchObject({ rows: 50 });
    expect(await restore({ table: 'visits' })).toMatchObject({ rows: 300 });
    expect(await restore({ table: 'history.changes' })).toMatchObject({ rows: changes });
    expect([await count('old'), await count('readings'), await count('audited')]).toEqual([100, 0, 0]);
  });

  onServer('roles are created although their grants depend on existing roles', async () => {
    const server = await startLoneShop(version);
    const { roles, memberships } = await contentsOf(server);
    const restore = await dumped(server);
    await dropShop(server);
    await server.sql('drop role cashier, staff');

    expect(await restore({ as: 'first', roles: true, revive: ['cashier', 'staff'] })).toMatchObject({
      created_roles: ['cashier', 'staff'],
    });
    expect(await contentsOf(server, 'first')).toMatchObject({ roles, memberships });

    await server.sql('drop role cashier; set role manager; revoke staff from supervisor');
    await restore({ as: 'second', roles: true, revive: ['cashier'] });
    const isStaff = (role: string) => server.sql(`select pg_has_role('${role}', 'staff', 'member') as value`);
    expect([await isStaff('cashier'), await isStaff('supervisor')]).toEqual(['true', 'false']);
  });
});

test.skipIf(!extensionsOf(15).includes('pg_cron'))(
  'a copy has no pg_cron, and the result says what is left out',
  async () => {
    const server = await startLoneShop();
    const { extensions, relations } = await contentsOf(server);
    await inShop(server, 'create view jobs as table cron.job');
    const restore = await dumped(server);

    const { notes } = await restore({ as: 'copy' });

    expect(notes).toEqual([
      expect.stringContaining('not masked'),
      expect.stringContaining('cron.database_name'),
      expect.stringContaining('VIEW public jobs'),
    ]);
    expect(await contentsOf(server, 'copy')).toMatchObject({
      relations,
      extensions: extensions?.filter((name) => name !== '(pg_cron)'),
    });
  },
);
