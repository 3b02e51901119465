// The probe repairs its role whenever that may be why it fails, also if the cause is elsewhere.
import { expect, onTestFinished, test } from 'vitest';
import { sqlOn } from '../../../src/features/host/run-sql.ts';
import { repairProbe } from '../../../src/features/probe/repair.ts';
import { localPlace } from '../../../src/postgres/access/sql/sql-places.ts';
import { PostgresBench } from '../../support/postgres-member.ts';

test('a repair that finds nothing wrong writes nothing', async () => {
  const bench = new PostgresBench();
  onTestFinished(() => bench.close());
  const primary = await bench.primary('a');
  const server = { sql: sqlOn(localPlace(primary.options), 'test') };
  const nextTransaction = () => primary.sql('select txid_snapshot_xmax(txid_current_snapshot())');
  expect(await repairProbe(server)).not.toEqual([]);
  const before = await nextTransaction();
  expect([await repairProbe(server), await repairProbe(server)]).toEqual([[], []]);
  expect(await nextTransaction()).toEqual(before);
});
