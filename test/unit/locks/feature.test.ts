import { expect, test } from 'vitest';
import { locksFeature } from '../../../src/features/locks/feature.ts';
import { SqlFailure } from '../../../src/postgres/access/base/sql-failure.ts';

test('the watch that a promotion started logs no error when the server stops', async () => {
  const levels = [];
  const listeners = [];
  const status = { isPrimary: false };
  await locksFeature.start({
    signal: new AbortController().signal,
    settings: () => ({ endsSessions: true }),
    log: { log: (level) => levels.push(level) },
    repeat: () => {},
    onChange: (listener) => listeners.push(listener),
    member: {
      status: () => status,
      sql: () => Promise.reject(new SqlFailure('the database system is shutting down', '57P03')),
    },
  });
  status.isPrimary = true;
  for (const listener of listeners) listener();
  await expect.poll(() => levels).toEqual(['INFO']);
});
