import { expect, test } from 'vitest';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { observeReference, type Reference } from './observe-reference.ts';
import { released } from './released.ts';

test.each(['0.4.0', '0.5.0', '0.6.0', '0.7.0', '0.8.0', '0.9.0', '0.10.0', '0.11.0', '0.12.0'] as const)(
  'the JSON fields, metrics, error codes and cluster file settings of release %s still exist',
  (version) => {
    const now = observeReference(PACKAGE_ROOT);
    const missing = Object.entries(released('reference', version) as Reference).flatMap(([part, names]) =>
      names.filter((name) => now[part]?.includes(name) !== true).map((name) => `${name} in ${part}`),
    );
    expect(missing).toEqual([]);
  },
);
