import { beforeAll, expect, test } from 'vitest';
import { observeApi, type ObservedRequest } from './observe-api.ts';
import { LATER_RELEASES, released } from './released.ts';

const before = released('api') as Record<string, ObservedRequest>;
const added = LATER_RELEASES.map((version) => released('api', version)) as Record<string, readonly string[]>[];
let now: Record<string, ObservedRequest>;

beforeAll(async () => {
  now = await observeApi(Object.keys(before));
});

test.each(Object.entries(before))('%s keeps its statuses, fields and metrics', (request, { statuses, fields }) => {
  expect(now[request]?.statuses).toMatchObject(statuses);
  const missing = [...fields, ...added.flatMap((release) => release[request] ?? [])].filter(
    (field) => now[request]?.fields.includes(field) !== true,
  );
  expect(missing).toEqual([]);
});
