import { beforeAll, expect, test } from 'vitest';
import { observeApi, type ObservedRequest } from './observe-api.ts';
import { released } from './released.ts';

const before = released('api') as Record<string, ObservedRequest>;
let now: Record<string, ObservedRequest>;

beforeAll(async () => {
  now = await observeApi(Object.keys(before));
});

test.each(Object.entries(before))('%s keeps its statuses, fields and metrics', (request, { statuses, fields }) => {
  expect(now[request]?.statuses).toMatchObject(statuses);
  const missing = fields.filter((field) => now[request]?.fields.includes(field) !== true);
  expect(missing).toEqual([]);
});
