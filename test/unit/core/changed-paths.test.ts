import { expect, test } from 'vitest';
import { changedPaths } from '../../../src/core/config-change/changed-paths.ts';

const withSchedule = (schedule: Record<string, string>) => ({ kornak: { backup: { schedule } } });

test('a map whose keys were only reordered has not changed', () => {
  const before = withSchedule({ full: 'off', diff: 'off' });
  expect(changedPaths(before, withSchedule({ diff: 'off', full: 'off' }))).toEqual([]);
  expect(changedPaths(before, withSchedule({ diff: 'on', full: 'off' }))).toEqual(['kornak.backup.schedule']);
});

test('a new entry is a change even if it is an empty map', () => {
  const after = { kornak: { routing: { pools: { app: {} } } } };
  expect(changedPaths({}, after)).toEqual(['kornak.routing.pools']);
});
