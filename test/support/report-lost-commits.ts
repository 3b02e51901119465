// A setup file of the tests with real clusters. A test that finds acknowledged rows missing, and fails, reports a
// lost commit. One that passes has allowed the loss, as in asynchronous mode.
import { beforeEach } from 'vitest';
import { MISSING_ROWS } from '../../src/local/writer/missing-rows.ts';
import { LOST_COMMIT } from './violations.ts';

const checks: unknown[] = [];
MISSING_ROWS.subscribe((ids) => checks.push(ids));

beforeEach(({ onTestFailed }) => {
  const earlier = checks.length;
  onTestFailed(() => {
    const ids = checks.slice(earlier).flat();
    if (ids.length > 0) throw new Error(`${LOST_COMMIT}: the missing ids begin with ${ids.slice(0, 10).join(', ')}`);
  });
});
