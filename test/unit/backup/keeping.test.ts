import { expect, test } from 'vitest';
import { untilOf } from '../../../src/features/backup/cli/keeping.ts';
import { type Stored, withoutSurplus, withPeriodMarks } from '../../../src/features/backup/keeping/period-marks.ts';
import { periodAt, periodEndMs } from '../../../src/features/backup/keeping/periods.ts';
import { nextInTurn } from '../../../src/features/backup/operations/drill.ts';
import { coverageOf } from '../../../src/features/repository/coverage.ts';
import { type Keeping, keepingFromText, keepingOf } from '../../../src/features/repository/marks.ts';
import { settingsFor } from '../../../src/features/repository/settings.ts';
import { requestOf } from '../../../src/features/restore/cli/flags.ts';
import { aBackup, aCatalog, segments } from './a-catalog.ts';

const keeping: Keeping = { version: 1, marks: [{ kind: 'name', name: 'audit', until: null }] };
const NOW = new Date('2027-01-03T01:00:00Z');
const rules = (retention: object) => ({
  settings: settingsFor({ local: { kornak: { backup: { retention } } }, shared: {} }),
  nowMs: NOW.getTime(),
});
const endsOf = (backups: readonly Stored[]) =>
  backups.flatMap((it) => keepingOf(it).marks.map(({ until }) => until?.slice(0, 10)));

test('a period follows the time zone and its summer time', () => {
  expect(periodAt('yearly', Date.parse('2026-12-31T18:30:00Z'), 'Asia/Kolkata')).toBe('2027');
  expect(periodAt('weekly', Date.parse('2027-01-04T03:00:00Z'), 'America/New_York')).toBe('2026-12-28');
  expect(periodEndMs('monthly', '2027-01', 5, 'Europe/Berlin')).toBe(Date.parse('2027-06-30T22:00:00Z'));
});

test('settings extend marks, and only a release shortens them', () => {
  const backup: Stored = { label: '1F', type: 'full', startedAtMs: NOW.getTime(), isSound: true };
  const marked = withPeriodMarks([backup], rules({ weekly: 4, monthly: 12, yearly: 7 }));
  expect(endsOf(marked)).toEqual(['2027-02-01', '2028-02-01', '2035-01-01']);
  expect(endsOf(withPeriodMarks(marked, rules({ monthly: 1, yearly: 8 })))).toEqual([
    '2027-02-01',
    '2028-02-01',
    '2036-01-01',
  ]);
  expect(endsOf(marked.map((it) => withoutSurplus(it, rules({ monthly: 1 }))))).toEqual(['2027-03-01']);
});

test.each(['', '{', '{"version":2,"marks":[]}', '{"version":1,"marks":[{"kind":"name","name":"a","until":"soon"}]}'])(
  'the annotation "%s" is unreadable',
  (text) => expect(keepingFromText(text)).toBe('unreadable'),
);

test('WAL after a kept backup is a gap until the retention has passed it', () => {
  const files = [...segments(1, 2, 2), ...segments(1, 8, 9)];
  const coverage = (it: Keeping) => coverageOf(aCatalog([aBackup('1F', 2, { keeping: it }), aBackup('2F', 8)], files));
  expect(coverage(keeping).gaps).toHaveLength(1);
  expect(coverage({ ...keeping, end_only: true })).toMatchObject({ gaps: [], restorable: [{ backups: ['2F'] }] });
});

test('kept backups take turns, and a new one waits for the older ones', () => {
  const backups = [aBackup('0F', 1), ...[2, 3, 9].map((second) => aBackup(`${second}F`, second, { keeping }))];
  const five = new Date(5_000).toISOString();
  const six = new Date(6_000).toISOString();
  const turns = [{}, { '2F': five }, { '2F': five, '3F': six }].map((tried) => nextInTurn(backups, tried, 0)?.label);
  expect(turns).toEqual(['2F', '3F', '2F']);
});

test('--until takes dates and durations', () => {
  expect(untilOf('2030-12-31', NOW)).toBe(new Date(2030, 11, 31, 23, 59, 59).toISOString());
  const days = ['7 years', '1 month', '90 days', '2w', '3650d'].map((text) => untilOf(text, NOW)?.slice(0, 10));
  expect(days).toEqual(['2034-01-03', '2027-02-03', '2027-04-03', '2027-01-17', '2036-12-31']);
  for (const text of ['', 'soon', '2030-02-30', '6m', '2030'])
    expect(() => untilOf(text, NOW), text).toThrow('--until takes');
});

test('--backup is the target only if there is no other', () => {
  expect(requestOf({ backup: 'audit' }, NOW, 'UTC')).toEqual({ target: { kind: 'backup', value: 'audit' } });
  expect(requestOf({ backup: 'audit', latest: true }, NOW, 'UTC')).toMatchObject({ backup: 'audit' });
  expect(() => requestOf({ backup: 'audit', timeline: '3' }, NOW, 'UTC')).toThrow('--timeline');
});
