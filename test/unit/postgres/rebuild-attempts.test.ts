// A closed primary's rebuild that does not succeed.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { RebuildAttempts } from '../../../src/postgres/jobs/collations/rebuild-attempts.ts';
import { RebuildCrashes } from '../../../src/postgres/jobs/collations/rebuild-crashes.ts';
import { addCrashes } from '../../../src/postgres/observe/health/crash-record.ts';
import type { Findings } from '../../../src/postgres/observe/fitness/compatibility-watch.ts';
import type { PostgresOptions } from '../../../src/postgres/access/base/options.ts';
import { SqlFailure } from '../../../src/postgres/access/base/sql-failure.ts';

test('a failing rebuild slows down to one attempt in two minutes, until the server restarts', async () => {
  let second = 0;
  const starts: number[] = [];
  const attempts = new RebuildAttempts({ clock: { bootMs: () => 1_000 * second } } as PostgresOptions, () => {});
  const work = (): Promise<void> => Promise.reject(new Error(`attempt ${starts.push(second)}`));
  for (; second <= 420; second += 10) {
    if (second === 400) attempts.stop();
    attempts.startIfDue(work, {} as Findings);
    await setImmediate();
  }
  expect(starts).toEqual([0, 10, 30, 70, 150, 270, 390, 400, 410]);
});

const failure = (message: string, code: string | undefined, pid?: number): SqlFailure =>
  new SqlFailure(message, code, undefined, { pid, isLost: code === undefined });
const LOST = 'Connection terminated unexpectedly';

/** How often the index is tried in five attempts. The log has named the process `crashedPid`. */
async function tries(error: SqlFailure, crashedPid: number): Promise<number> {
  const stateDir = mkdtempSync(join(tmpdir(), 'kornak-rebuild-'));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  const crashes = new RebuildCrashes({ stateDir });
  let count = 0;
  const rebuild = async (): Promise<void> => {
    count += 1;
    await addCrashes(stateDir, undefined, [{ process: 'server process', pid: crashedPid, at_ms: Date.now() }]);
    throw error;
  };
  for (let attempt = 0; attempt < 5; attempt += 1) await expect(crashes.run('index a', rebuild)).rejects.toThrow(/./);
  await crashes.run('index b', () => setImmediate());
  return count;
}

test.each([
  ['a crash of its session', failure(LOST, undefined, 7), 7, 1],
  ['a PANIC', failure('damaged page', 'XX000', 7), 7, 1],
  ['two crashes of another process, such as a parallel worker', failure(LOST, undefined, 7), 8, 2],
])('an index is left alone after %s', async (_, error, crashedPid, count) => {
  expect(await tries(error, crashedPid)).toBe(count);
});

test.each([
  ['a duplicate', failure('could not create unique index', '23505', 7)],
  ['a shutdown', failure('terminating connection', '57P01', 7)],
  ['a lost login', failure(LOST, undefined)],
])('an index is tried again after %s', async (_, error) => {
  expect(await tries(error, 8)).toBe(5);
});
