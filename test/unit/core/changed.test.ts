import { expect, test } from 'vitest';
import { changed } from '../../../src/core/basics/changed.ts';

const BEFORE: { readonly at: number; readonly name: string | undefined } = { at: 1, name: 'ada' };

test('returns the same object if nothing changes', () => {
  expect(changed(BEFORE, {})).toBe(BEFORE);
  expect(changed(BEFORE, { at: 1, name: 'ada' })).toBe(BEFORE);
});

test('returns a new object with the changes, and leaves the original unchanged', () => {
  expect(changed(BEFORE, { name: undefined })).toStrictEqual({ at: 1, name: undefined });
  expect(changed(BEFORE, { at: 2 })).toStrictEqual({ at: 2, name: 'ada' });
  expect(BEFORE).toStrictEqual({ at: 1, name: 'ada' });
});
