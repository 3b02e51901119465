// A dump that an earlier release took is restored with its rows, its owner and its readers.
import { expect, test } from 'vitest';
import { startLoginServer } from '../../support/logins/server.ts';
import { TASK } from '../../support/lone-server.ts';
import { BUILD_TIMEOUT_MS, buildRelease, historyHasRelease } from './released-checkout.ts';

const COUNT = 'select count(*) as value from orders';

test.skipIf(!historyHasRelease('0.8.0')).each(['0.8.0', '0.9.0', '0.10.0', '0.11.0', '0.12.0', '0.13.0'] as const)(
  'a dump of %s is restored on its own server and on a new one',
  { timeout: BUILD_TIMEOUT_MS },
  async (version) => {
    const released = await import(`${await buildRelease(version)}/dist/features/dump/create.js`);
    const old = await startLoginServer(15);
    await old.change({ kind: 'create-database', name: 'shop' });
    await old.createUser('app', { database: 'shop', access: 'owner' });
    await old.createUser('analyst', { database: 'shop', access: 'read-only' });
    await old.as('app', 'shop', 'create table orders (id serial); insert into orders default values');
    const { id } = await released.createDump(old.server.dumpContext(old.server.dir), ['shop'], TASK);
    const source = { dump: id, database: 'shop' };

    await old.restore({ ...source, table: 'orders', as: 'earlier' });
    expect(await old.as('app', 'shop', 'select id as value from earlier')).toBe('1');

    const fresh = await startLoginServer(15, { dumps: old.server.dir });
    await old.restore({ ...source, as: 'copy' });
    await fresh.restore({ ...source, as: 'copy', roles: true });
    for (const { as } of [old, fresh]) {
      await as('app', 'copy', 'insert into orders default values; alter table orders add note text');
      expect(await as('analyst', 'copy', COUNT)).toBe('2');
      await expect(as('analyst', 'copy', 'delete from orders')).rejects.toMatchObject({ code: '42501' });
    }
  },
);
