import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { emptyLargeLog, poolRefusalsIn } from '../../../src/features/history/record/pool-refusals.ts';

const TEXT = 'x'.repeat(1_000);

function fullFile() {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-pool-log-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, 'file'), TEXT);
  return join(dir, 'file');
}

test("refusals without a name are reported, but not libpq's retry without TLS", () => {
  const log = [
    'shop/shop@10.0.0.5:4711 pooler error: SASL authentication failed',
    '(nodb)/(nouser)@10.0.0.5:4712 pooler error: SSL required',
    '(nodb)/(nouser)@10.0.0.6:4713 pooler error: SSL required',
    '(nodb)/(nouser)@10.0.0.7:4714 pooler error: unsupported startup parameter: options',
    'shop/pg_no_such_user@10.0.0.8:4715 pooler error: SASL authentication failed',
  ].map((line) => `2026-05-01 03:00:00.000 UTC [7] WARNING C-0x55d0: ${line}\n`);
  expect(Object.keys(poolRefusalsIn(log.join(''), 'pg2', [{ key: 'shop\tshop' }]))).toEqual([
    'shop\tshop\t10.0.0.5\tpassword\tpg2',
    '\t\t10.0.0.6\ttls\tpg2',
    '\t\t10.0.0.7\tparameter\tpg2',
    '\tshop\t10.0.0.8\tuser\tpg2',
  ]);
});

test("PgBouncer's log is emptied when it reaches the limit", async () => {
  const path = fullFile();
  expect([await emptyLargeLog(`${path}.missing`, 1), await emptyLargeLog(path, 1_001)]).toEqual([false, false]);
  expect([await emptyLargeLog(path, 1_000), readFileSync(path, 'utf8')]).toEqual([true, '']);
});

test("a symbolic link in the log's place does not empty another file", async () => {
  const path = fullFile();
  symlinkSync(path, `${path}.link`);
  expect([await emptyLargeLog(`${path}.link`, 1), readFileSync(path, 'utf8')]).toEqual([false, TEXT]);
});
