import { expect, onTestFinished, test, vi } from 'vitest';
import { PARTLY_READ } from '../../../src/features/health/snapshot.ts';
import { DatabaseScan } from '../../../src/features/monitor/doctor/database-scan.ts';
import { diagnose } from '../../../src/features/monitor/doctor/diagnose.ts';
import { snapshotAfter } from '../../support/health-cases.ts';

test('a scan of 300 databases ends on time, names the rest, and continues with them', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const databases = Array.from({ length: 300 }, (_, at) => ({ datname: `d${at}` }));
  const contents = { is_lookup_unsafe: false, unlogged: [{ name: 't', bytes: 1, total: 2 }] };
  const scan = new DatabaseScan({
    async sql({ database }, work) {
      await new Promise((resolve) => void setTimeout(resolve, 30));
      if (database === 'd7') throw new Error('locked');
      return work(() => Promise.resolve(database === undefined ? databases : [{ rows: [contents] }]));
    },
  });
  const read = async () => (await Promise.all([scan.read(3_000), vi.advanceTimersByTimeAsync(3_100)]))[0].unlogged;
  expect((await read()).unchecked).toEqual(expect.arrayContaining(['d7', 'd299']));
  expect(await read()).toMatchObject({ count: 598, largest: { length: 5 }, unchecked: ['d7'] });
});

test('databases that were left out are listed without a warning', () => {
  const skipped = [{ subject: 'the database d7', reason: PARTLY_READ }];
  expect(diagnose(snapshotAfter({ more: { skipped } }))).toMatchObject({ status: 'ok', skipped });
});
