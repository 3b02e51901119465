// The manual's recipe for deleted rows, after a migration and a cascade. A second database stands in for the copy for inspection.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { DEBIAN_BIN_DIR } from '../../../src/local/cluster/product.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { guideSteps, missingLines } from '../../support/guide.ts';
import { LoneServer } from '../../support/lone-server.ts';

const SECTIONS = readFileSync(new URL('../../../docs/backup/undo-a-mistake.md', import.meta.url), 'utf8').split(
  /^## /m,
);
const SHOP = `set role shop;
  create table orders (id int generated always as identity primary key, customer_id int, "Note" text, total int,
    tax int generated always as (total / 5) stored);
  create table order_items (id serial primary key, order_id int references orders on delete cascade, product text);
  insert into orders (customer_id, "Note", total) select n % 10, 'note ' || n, n from generate_series(1, 1000) n;
  insert into order_items (order_id, product) select id, 'tea' from orders`;
const DIGEST = `select md5(string_agg(row(o.id, customer_id, "Note", total, tax, i.id, product)::text, '' order by o.id)) as value
  from orders o join order_items i on order_id = o.id`;
const KORNAKCTL = `kornakctl() {
  shift; if [ "$1" = --inspection ]; then shift 3; set -- -d earlier "$@"; fi
  ${DEBIAN_BIN_DIR}/psql -X -h "$PWD" -p "$0" -U postgres "$@"
}`;

test.each([
  ['with a default', "add channel text not null default 'web'", (text: string) => text],
  [
    'without one, as Django adds it',
    "add channel text not null default 'web'; alter table orders alter channel drop default",
    (text: string) =>
      text.replace(
        /(INTO orders \(.*?\))\)(.*SELECT \*)/,
        (_, into: string, select: string) => `${into}, channel)${select}, 'web'`,
      ),
  ],
])('rows and their children return after a migration has added a column %s', async (_, migration, edit) => {
  const server = await LoneServer.start();
  await server.sql('create role shop');
  await server.sql('create database shop owner shop');
  await server.sql(SHOP, 'shop');
  await server.sql('create database earlier template shop');
  await server.sql(`delete from orders where customer_id = 7; alter table orders ${migration}`, 'shop');
  const follow = async (heading: string): Promise<void> => {
    const steps = guideSteps(edit(SECTIONS.find((section) => section.startsWith(`${heading}\n`)) ?? ''));
    expect(steps).not.toEqual([]);
    for (const { command, shown } of steps) {
      const script = `cd "$1"; ${KORNAKCTL}; ${command}`;
      const output = await runChecked([...AS_POSTGRES, 'bash', '-ec', script, String(server.target.port), server.dir]);
      expect(missingLines(shown, output), output).toEqual([]);
    }
  };

  await follow('Save the rows');
  await follow('Get rows back after a DELETE');
  await follow('Get rows back after a DELETE that cascaded');
  await server.sql('update orders set total = 0 where customer_id = 7', 'shop');
  await follow('Save the rows');
  await follow('Get values back after an UPDATE');

  expect(await server.sql(DIGEST, 'shop')).toBe(await server.sql(DIGEST, 'earlier'));
  expect(await server.sql("select count(*) as value from orders where channel = 'web'", 'shop')).toBe('1000');
});
