// Ordinary work in the busy shop raises no alert, and the history reports no failure that the shop did not see.
// KORNAK_TEST_SHOP_MINUTES sets the length.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { type BusyShop, busyShopMissing, RENTED_DISK, SHOP_SIZE } from '../../../lab/busy-shop/busy-shop.ts';
import { VIRTUAL_IP } from '../../../lab/drivers/driver-lab.ts';
import { MINUTE_MS } from '../../../src/core/basics/magnitudes.ts';
import { SLICE_MS } from '../../../src/features/history/tiers.ts';
import { recordedShop } from './recorded-shop.ts';

const MINUTES = Number(process.env['KORNAK_TEST_SHOP_MINUTES'] ?? 3);
const SIZE = MINUTES < 10 ? { totalMB: 300, hotMB: 200, buffersMB: 512 } : SHOP_SIZE;
/** A calm part, and one for each of the five events. */
const PART_MS = (MINUTES * MINUTE_MS) / 6;
const JOB_MS = 0.6 * PART_MS;
const WORKERS = 4;
const REPORT = 'SELECT count(DISTINCT md5(description || n)) FROM old_orders, generate_series(1, 5) n';
const BULK_LOAD = `INSERT INTO imported SELECT n, repeat('.', 200) FROM generate_series(1, 5000) n`;

/** The workers share the shop's user and its pool in PgBouncer. Each starts its statement at most once a second. */
async function runJob({ cluster }: BusyShop, statement: string): Promise<string> {
  const end = AbortSignal.timeout(JOB_MS);
  const work = async (): Promise<void> => {
    while (!end.aborted) {
      const psql = ['psql', '-Xq', cluster.url(VIRTUAL_IP, 6432), '-c', statement];
      const [{ code, stderr }] = await Promise.all([cluster.onApp(psql, { timeoutMs: 5 * MINUTE_MS }), sleep(1_000)]);
      expect(code, stderr).toBe(0);
    }
  };
  await Promise.all(Array.from({ length: WORKERS }, work));
  return '';
}

const OPTIONS = { timeout: (MINUTES + 10) * MINUTE_MS };

test.skipIf(busyShopMissing() !== undefined)('ordinary work raises no alert', OPTIONS, async () => {
  const { shop, ctl, keep, load } = await recordedShop('history-shop-day', SIZE);
  const primary = await shop.cluster.primary();
  await primary.sql('SET ROLE shop; CREATE TABLE imported (id int, line text)');
  // Without any backup, backup_too_old would rightly fire.
  await ctl('backup create');
  await shop.settle();
  await shop.warm();
  await shop.limitDisks(RENTED_DISK);
  const visitors = await shop.startVisitors();
  const events = {
    calm: () => Promise.resolve(''),
    report: () => runJob(shop, REPORT),
    'bulk-load': () => runJob(shop, BULK_LOAD),
    backup: () => ctl('backup create --type full'),
    settings: () => ctl('edit-config --force -p work_mem=9MB'),
    switchover: () => ctl('switchover --force'),
  };
  const parts: { name: string; fromMs: number; toMs: number; output: string }[] = [];
  const startMs = Date.now();
  for (const [name, happen] of Object.entries(events)) {
    const fromMs = Date.now();
    const [output] = await Promise.all([happen(), sleep(PART_MS)]);
    parts.push({ name, fromMs, toMs: Date.now(), output });
  }
  await sleep(SLICE_MS + 2_000);
  const endMs = Date.now() - SLICE_MS;
  const visits = await visitors.stop();
  await keep('run', { parts, visits });

  expect.soft(shop.pages()).toEqual([]);
  expect.soft(await shop.lost(visits)).toEqual([]);
  for (const { name, fromMs, toMs } of parts) {
    const { rates, findings, from_ms: from, to_ms: to } = await load(name, fromMs, toMs);
    const failed = visits.filter(
      ({ error, wallMs }) => error !== undefined && wallMs > from - 3 * SLICE_MS && wallMs < to,
    );
    expect
      .soft(Math.round(((rates.errors_per_s ?? Number.NaN) * (to - from)) / 1_000), name)
      .toBeLessThanOrEqual(failed.length);
    const blamed = findings.filter(({ kind }) => kind === 'new').map(({ query }) => query);
    if (name !== 'calm') expect.soft(blamed.join(), name).not.toMatch(/CHECKPOINT|ANALYZE|pg_backup|products|writes/);
  }
  const backup = (await load('all', startMs, endMs)).marks.findLast(({ kind }) => kind === 'backup');
  expect(await ctl('events')).toContain(`finished on ${backup?.text.replace('backup on ', '')}`);
  expect(backup?.text).not.toBe(`backup on ${primary.name}`);
});
