import { expect, test } from 'vitest';
import { BacklogTrend } from '../../../src/features/import/watch.ts';
import { packagesOf } from '../../../src/setup/render/host-setup.ts';
import { refusalOf, specOf } from '../setup/fixtures.ts';

test.each([
  ['grows', [200, 300, 400], true],
  ['stays', [200, 200, 200], true],
  ['shrinks', [900, 950, 800], false],
  ['is small', [1, 50, 100], false],
  ['comes in bursts', [200, 0, 300], false],
])('judges a backlog that %s', (_, megabytes, isTrouble) => {
  const trend = new BacklogTrend();
  const status = { database: 'shop', source: 'old/shop', phase: 'following', needs_comparison: false } as const;
  const judged = megabytes.flatMap((size, at) =>
    trend.judge([{ ...status, behind_bytes: size * 2 ** 20 }], at * 300_000),
  );
  expect(judged.map(({ trouble }) => trouble !== undefined)).toEqual([false, false, isTrouble]);
});

test("a database's locale is installed on every node", () => {
  const installs = (locale: string): readonly boolean[] => {
    const spec = specOf([1, 2, 3], `databases: {shop: {locale: ${locale}}}`);
    return spec.hosts.map((host) => packagesOf(host, spec, 17).includes('locales-all'));
  };
  expect(installs('ru_RU.UTF-8')).toEqual([true, true, true]);
  expect(installs('C.UTF-8')).toEqual([false, false, false]);
  expect(refusalOf(() => installs('ru_RU'))?.message).toContain('UTF-8 locale');
});
