import { expect, test } from 'vitest';
import { expiredKeys, journalEntries, takeBatch } from '../../../src/core/layout/journal.ts';

const ROOT = '/service/test/kornak/events';
const wallAt = '2026-01-01T00:00:00.000Z';

/** Keys in the order in which they were written, named relative to the root. */
const written = (values: Readonly<Record<string, string>>) =>
  Object.entries(values).map(([name, value], at) => ({
    key: ROOT + name,
    value,
    modRevision: at + 1,
    leaseId: undefined,
  }));

test('a batch has a version, and a key that depends on its content', () => {
  const { batch } = takeBatch(ROOT, [{ wallAt, text: 'a' }]);
  expect(batch?.value).toBe(`{"version":1,"entries":[{"wallAt":"${wallAt}","text":"a"}]}`);
  expect(batch?.key).toMatch(new RegExp(`^${ROOT}/${wallAt}-[0-9a-f]{8}$`));
  expect(takeBatch(ROOT, [{ wallAt, text: 'a' }]).batch).toEqual(batch);
  expect(takeBatch(ROOT, [{ wallAt, text: 'b' }]).batch?.key).not.toBe(batch?.key);
});

test('a long queue is split, and a large entry gets a batch of its own', () => {
  const entries = (count: number, size: number) =>
    Array.from({ length: count }, () => ({ wallAt, text: 'x'.repeat(size) }));
  expect(takeBatch(ROOT, entries(20, 1_000)).rest).toHaveLength(13);
  expect(takeBatch(ROOT, entries(2, 20_000)).rest).toHaveLength(1);
});

test('entries are read in the order of writing; other keys, newer formats and garbage are skipped', () => {
  const stored = written({
    '/z': '{"version":1,"entries":[1,2]}',
    '': '[3]',
    '/a': '{"version":1,"entries":[4]}',
    '/newer': '{"version":2,"entries":[5]}',
    '/garbage': '\u0000{',
    '/wrong': '{"version":1,"entries":7}',
    '-other': '{"version":1,"entries":[6]}',
  });
  expect(journalEntries(ROOT, stored.toReversed())).toEqual([1, 2, 3, 4]);
  expect(journalEntries(ROOT, written({ '': '7' }))).toEqual([]);
});

test('the key of Kornak 0.1 stays until a newer batch expires', () => {
  const value = 'x'.repeat(1_000);
  const stored = written({ '/a': value, '': 'x'.repeat(200_000), '/b': value, '/c': value });
  const batch = { key: `${ROOT}/d`, value };
  expect(expiredKeys(ROOT, stored, batch, 5_000)).toEqual([]);
  expect(expiredKeys(ROOT, stored, batch, 3_500)).toEqual([`${ROOT}/a`]);
  expect(expiredKeys(ROOT, stored, batch, 2_500)).toEqual([`${ROOT}/a`, ROOT, `${ROOT}/b`]);
});

test('one write deletes no more keys than a transaction can hold, and never its own', () => {
  const stored = written(Object.fromEntries(Array.from({ length: 500 }, (_, n) => [`/${n}`, 'x'])));
  const expired = expiredKeys(ROOT, stored, { key: `${ROOT}/0`, value: 'x' }, 100);
  expect(expired).toHaveLength(64);
  expect(expired).not.toContain(`${ROOT}/0`);
});
