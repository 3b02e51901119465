// The check that most tests rely on to notice a lost commit.
import { expect, test } from 'vitest';
import { Ledger } from '../../../src/local/writer/ledger.ts';
import { RowWriter } from '../../../src/local/writer/row-writer.ts';
import { LoneServer } from '../../support/lone-server.ts';

test('a writer finds exactly the acknowledged rows that are missing, across batches', async () => {
  const server = await LoneServer.start();
  const ledger = new Ledger();
  const targets = [{ ...server.target, name: 'a', user: 'postgres', password: '' }];
  const writer = new RowWriter({ targets, ledger, table: { name: 'counted', column: 'n' } });
  await server.sql('create table counted as select generate_series(1::bigint, 25000) as n');
  expect(await writer.lost()).toEqual([]);

  const unacknowledged = 15_000;
  for (let id = 1; id <= 25_000; id += 1)
    if (id !== unacknowledged) ledger.acknowledge({ id, member: 'a', by: 'writer', sentMs: 0, atMs: 0 });
  expect(await writer.lost()).toEqual([]);

  await server.sql(`delete from counted where n in (1, 10000, 10001, ${unacknowledged}, 25000)`);
  expect(await writer.lost()).toEqual([1, 10_000, 10_001, 25_000]);
});
