// An import that release 0.7.0 or later began can be finished, aborted or cleaned up.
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
import { BUILD_TIMEOUT_MS, buildRelease, historyHasRelease } from './released-checkout.ts';

useNextPostgres();

const SHOP = { database: 'shop' };
/** Release 0.7.0 hashes `retries` differently, because it refers to partitions. It suspends the key of `tagged`. */
const TABLES = `create table jobs (id int primary key) partition by range (id);
  create table jobs_1 partition of jobs for values from (0) to (10);
  create table retries (id int primary key, job int references jobs);
  create table tags (id int primary key); create table tagged (tag int references tags);
  insert into jobs values (1); insert into retries values (1, 1); insert into tags values (1); insert into tagged values (1)`;
const KEYS = `select count(*) as value from pg_constraint where conname in ('retries_job_fkey', 'tagged_tag_fkey')`;

describe
  .skipIf(!historyHasRelease('0.7.0') || binDirOf(17) === undefined)
  .each(['0.7.0', '0.8.0', '0.9.0', '0.10.0', '0.11.0', '0.12.0', '0.13.0'] as const)(
  'an import and release %s',
  (version) => {
    let released: { startImport: typeof startImport; finishImport: typeof finishImport };

    beforeAll(async () => {
      const dir = `${await buildRelease(version)}/dist/features/import`;
      released = { ...(await import(`${dir}/start.js`)), ...(await import(`${dir}/follow/finish.js`)) };
    }, BUILD_TIMEOUT_MS);

    async function begun() {
      const [hosted, server] = await Promise.all([
        startHosted(15),
        LoneServer.start(17, undefined, { wal_retrieve_retry_interval: '200ms', archive_mode: 'off' }),
      ]);
      await hosted.sql(TABLES);
      const target = targetOn(server);
      await released.startImport(target, requestFor(hosted, { follow: true }));
      return { hosted, server, target, leftovers: () => Promise.all([server.sql(LEFTOVERS), hosted.sql(LEFTOVERS)]) };
    }

    test("the release's import is finished under writes, with its partitions and foreign keys", async () => {
      const { hosted, server, target, leftovers } = await begun();
      const orders = startOrders(hosted);
      await hosted.sql('insert into jobs values (2)');

      expect(await finishImport(target, SHOP)).toMatchObject({ outcome: 'finished' });
      await orders.expectAllIn((statement) => server.sql(statement, 'shop'));
      expect(await server.sql('select count(*) as value from jobs, retries, tagged', 'shop')).toBe('2');
      expect(await server.sql(KEYS, 'shop')).toBe('2');
      await cleanUpImport(target, SHOP);
      expect([...(await leftovers()), await server.sql(LEFTOVERS, 'shop')]).toEqual(['0', '0', '0']);
    });

    test("the release's import is aborted after its finish was interrupted, which opens the source again", async () => {
      const { hosted, target, leftovers } = await begun();
      // The release would open the source itself if it could log in again.
      const cutOff = `begin read write; alter role ${HOSTED.user} nologin; commit; ${END_IMPORT}`;
      const interrupted = withFault(target, 'copying', () => inSource(hosted, cutOff));
      await expect(released.finishImport(interrupted, SHOP)).rejects.toMatchObject(refusedWith(ERRORS.leftReadOnly));
      await hosted.asProvider(`alter role ${HOSTED.user} login`, 'postgres');

      await abortImport(target, SHOP);
      await hosted.sql('insert into orders default values');
      expect(await leftovers()).toEqual(['0', '0']);
    });

    test("the release's import is cleaned up after its finish, without a false report of late writes", async () => {
      const { target, leftovers } = await begun();
      await released.finishImport(target, SHOP);

      await cleanUpImport(target, SHOP);
      expect(await leftovers()).toEqual(['0', '0']);
    });
  },
);
