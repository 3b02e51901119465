// The manual's statements for deleted rows, after a migration and a cascade. The tables are restored in this process.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { DEBIAN_BIN_DIR, DEBIAN_MAJOR } from '../../../src/local/cluster/product.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { backedUpShop } from '../../support/earlier-tables.ts';
import { guideSteps, missingLines } from '../../support/guide.ts';

const SECTIONS = readFileSync(new URL('../../../docs/backup/undo-a-mistake.md', import.meta.url), 'utf8').split(
  /^## /m,
);
const SHOP = `create table orders (id int generated always as identity primary key, customer_id int, note text, total int,
    tax int generated always as (total / 5) stored);
  create table order_items (id serial primary key, order_id int references orders on delete cascade, product text);
  insert into orders (customer_id, note, total) select n % 10, 'note ' || n, n from generate_series(1, 1000) n;
  insert into order_items (order_id, product) select id, 'tea' from orders`;
const DIGEST = `select md5(string_agg(row(o.id, customer_id, note, total, tax, i.id, product)::text, '' order by o.id)) as value
  from orders o join order_items i on order_id = o.id`;
const KORNAKCTL = `kornakctl() { shift; ${DEBIAN_BIN_DIR}/psql -X -h "$PWD" -p "$0" -U postgres "$@"; }`;

test('rows and their children return after a migration has added a column', async () => {
  const { server, sql, restore } = await backedUpShop(DEBIAN_MAJOR, SHOP);
  const digest = await sql(DIGEST);
  await sql("delete from orders where customer_id = 7; alter table orders add channel text not null default 'web'");
  const follow = async (heading: string): Promise<void> => {
    const steps = guideSteps(SECTIONS.find((section) => section.startsWith(`${heading}\n`)) ?? '').filter(
      ({ command }) => command.startsWith('kornakctl psql'),
    );
    expect(steps).not.toEqual([]);
    for (const { command, shown } of steps) {
      const script = `cd "$1"; ${KORNAKCTL}; ${command}`;
      const output = await runChecked([...AS_POSTGRES, 'bash', '-ec', script, String(server.target.port), server.dir]);
      expect(missingLines(shown, output), output).toEqual([]);
    }
  };

  const { tables } = await restore([
    { name: 'orders', as: 'old_orders' },
    { name: 'order_items', as: 'old_items' },
  ]);
  await follow('Get rows back after a DELETE');
  await follow('Get rows back after a DELETE that cascaded');
  await sql('update orders set total = 0 where customer_id = 7');
  await follow('Get values back after an UPDATE');
  expect(await sql(DIGEST)).toBe(digest);

  await sql('delete from orders where customer_id = 3');
  for (const { insert_missing: statement = '' } of tables) await sql(statement);
  await follow('Remove the copy');
  expect(await sql(DIGEST)).toBe(digest);
  expect(await sql("select count(*) as value from orders where channel = 'web'")).toBe('1000');
});
