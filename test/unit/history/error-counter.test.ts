// An error counts in the slice at whose end the log is read.
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ErrorCounter } from '../../../src/features/history/record/errors.ts';

const LINE = '2026-05-01 03:00:00.000 UTC [7] shop@shop ERROR:  column "price" does not exist at character 8\n';

test('the errors of each reading can be taken at once', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-errors-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const log = join(dir, 'postgres.log');
  const config = () => ({ postgresql: {} });
  const counter = new ErrorCounter({ dataDir: dir, stateDir: dir, config });
  appendFileSync(log, '');
  await counter.read();
  for (const count of [1, 2, 3]) {
    appendFileSync(log, LINE.repeat(count));
    await counter.read();
    expect(counter.take().errors).toEqual({ schema: count });
  }
});
