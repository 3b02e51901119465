import { expect, test } from 'vitest';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { observeReference, type Reference } from './observe-reference.ts';
import { released } from './released.ts';

const now = observeReference(PACKAGE_ROOT, { withInternal: true });

test('the JSON fields, metrics, error codes and cluster file settings of the previous release still exist', () => {
  const missing = Object.entries(released('reference') as Reference).flatMap(([part, names]) =>
    names.filter((name) => now[part]?.includes(name) !== true).map((name) => `${name} in ${part}`),
  );
  expect(missing).toEqual([]);
});
