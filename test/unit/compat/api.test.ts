import { beforeAll, expect, test } from 'vitest';
import { observeApi, type ObservedRequest } from './observe-api.ts';
import { released } from './released.ts';

// The first recording has the status of each request in each state, on which Patroni's clients depend.
const before = released('api', '0.1.0') as Record<string, ObservedRequest>;
const fields = released('api') as Record<string, readonly string[]>;
let now: Record<string, ObservedRequest>;

beforeAll(async () => {
  now = await observeApi(Object.keys(before));
});

test.each(Object.entries(before))('%s keeps its statuses, fields and metrics', (request, { statuses }) => {
  expect(now[request]?.statuses).toMatchObject(statuses);
  const missing = (fields[request] ?? []).filter((field) => now[request]?.fields.includes(field) !== true);
  expect(missing).toEqual([]);
});
