// An import that release 0.6.0 began can be finished or aborted.
import { beforeAll, describe, expect, test } from 'vitest';
import { HOSTED } from '../../../lab/import/hosted-database.ts';
import { IMPORT_ERRORS as ERRORS } from '../../../src/errors/features/import.ts';
import { abortImport, cleanUpImport } from '../../../src/features/import/end.ts';
import { finishImport } from '../../../src/features/import/follow/finish.ts';
import type { startImport } from '../../../src/features/import/start.ts';
import { END_IMPORT, inSource, withFault } from '../../support/import-faults.ts';
import { LEFTOVERS, refusedWith, requestFor, startHosted, startOrders, targetOn } from '../../support/imports.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { binDirOf, useNextPostgres } from '../../support/postgres-versions.ts';
import { buildRelease, historyHasRelease } from '../upgrade/released-checkout.ts';

useNextPostgres();

const SHOP = { database: 'shop' };

describe.skipIf(!historyHasRelease('0.6.0') || binDirOf(17) === undefined)('an import that 0.6.0 began', () => {
  let released: { startImport: typeof startImport; finishImport: typeof finishImport };

  beforeAll(async () => {
    const dir = `${await buildRelease('0.6.0')}/dist/features/import`;
    released = { ...(await import(`${dir}/start.js`)), ...(await import(`${dir}/follow/finish.js`)) };
  });

  /** The table `granted` is not published, because the user gets its owner's role too late. */
  async function begun() {
    const [hosted, server] = await Promise.all([
      startHosted(15),
      LoneServer.start(17, undefined, { wal_retrieve_retry_interval: '200ms', archive_mode: 'off' }),
    ]);
    await hosted.sql('create table tags (id int primary key); create table tagged (tag int references tags)');
    await hosted.asProvider(
      'create role app; create table granted (id int primary key); alter table granted owner to app; grant select on granted to public',
    );
    const target = targetOn(server);
    await released.startImport(target, requestFor(hosted, { follow: true }));
    await hosted.asProvider(`grant app to ${HOSTED.user}; insert into granted values (1)`);
    return { hosted, server, target, leftovers: () => Promise.all([server.sql(LEFTOVERS), hosted.sql(LEFTOVERS)]) };
  }

  test('is finished under writes, although a TRUNCATE has stalled it', async () => {
    const { hosted, server, target, leftovers } = await begun();
    const orders = startOrders(hosted);
    await hosted.sql('truncate tags cascade; insert into tags values (1); insert into tagged values (1)');

    expect(await finishImport(target, SHOP)).toMatchObject({ outcome: 'finished', compared: { tables: 9 } });
    await orders.expectAllIn((statement) => server.sql(statement, 'shop'));
    expect(await server.sql('select count(*) as value from tags, tagged, granted', 'shop')).toBe('1');
    await cleanUpImport(target, SHOP);
    expect([...(await leftovers()), await server.sql(LEFTOVERS, 'shop')]).toEqual(['0', '0', '0']);
  });

  test("is aborted after its finish was interrupted, and says how to repair the source's other subscribers", async () => {
    const { hosted, target, leftovers } = await begun();
    await hosted.asProvider('create publication everything for all tables');
    const interrupted = withFault(target, 'copying', () => inSource(hosted, END_IMPORT));
    await expect(released.finishImport(interrupted, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.leftReadOnly));

    expect((await abortImport(target, SHOP)).notes).toEqual([expect.stringMatching(/everything.*CREATE TABLE/)]);
    await hosted.sql('insert into orders default values');
    expect(await leftovers()).toEqual(['0', '0']);
  });

  test('is cleaned up with a warning about the table that its finish skipped', async () => {
    const { target, leftovers } = await begun();
    await released.finishImport(target, SHOP);

    await expect(cleanUpImport(target, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.lateWrites, 'public.granted'));
    expect((await cleanUpImport(target, { ...SHOP, discard_late_writes: true })).notes).toEqual([
      'Not imported: public.granted (neither replicated nor copied by the finish).',
    ]);
    expect(await leftovers()).toEqual(['0', '0']);
  });
});
