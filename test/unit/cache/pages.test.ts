import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { CACHE_API } from '../../../src/features/cache/api.ts';
import { decodePages, encodePages, pageCount, rangesOf } from '../../../src/features/cache/page-set.ts';

const pageSet = fc.uniqueArray(fc.oneof(fc.nat(200), fc.nat(131_071)), { maxLength: 200, size: 'max' });
const ascending = (pages: readonly number[]) => pages.toSorted((a, b) => a - b);

test('a set decodes to its pages, without those of another set', () => {
  fc.assert(
    fc.property(pageSet, pageSet, (pages, others) => {
      expect(decodePages(encodePages(pages))).toEqual(ascending(pages));
      expect(decodePages(encodePages(pages), encodePages(others))).toEqual(
        ascending(pages.filter((page) => !others.includes(page))),
      );
    }),
  );
});

test('ranges cover every page once, in order, and within the allowance', () => {
  fc.assert(
    fc.property(pageSet, fc.nat(300), (pages, spare) => {
      const ranges = rangesOf(ascending(pages), 16, pages.length + spare);
      const covered = ranges.flatMap(({ first, count }) => Array.from({ length: count }, (_, at) => first + at));
      expect(covered.filter((page) => pages.includes(page))).toEqual(ascending(pages));
      expect(pageCount(ranges)).toBeLessThanOrEqual(pages.length + spare);
      expect(ranges.filter(({ count }) => count > 16)).toEqual([]);
    }),
  );
});

test('a gap is read only if there is room for it', () => {
  expect(rangesOf([1, 2, 6], 16, 6)).toEqual([{ first: 1, count: 6 }]);
  expect(rangesOf([1, 2, 6], 16, 5)).toHaveLength(2);
});

test('a list can name only relation files', () => {
  const accepts = (path: string) =>
    CACHE_API.buffers.response.safeParse({
      id: 'a',
      page_bytes: 8192,
      page_uses: 0,
      files: [{ path, count: 1, pages: '' }],
      next: null,
    }).success;
  expect(['base/5/16384_vm', 'base/5/../../server.key', '/base/5/1'].map(accepts)).toEqual([true, false, false]);
});
