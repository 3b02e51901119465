import { describe, expect, test } from 'vitest';
import {
  afterBackup,
  expiringNow,
  expiryRuns,
  historyKeptUntilMs,
  type RetentionFacts,
} from '../../../src/features/backup/operations/retention.ts';
import { entryOf } from '../../../src/features/repository/coverage.ts';
import { settingsFor } from '../../../src/features/repository/settings.ts';
import type { BackupEntry } from '../../../src/features/repository/status.ts';
import { aBackup } from './a-catalog.ts';
import { planExpiry } from '../../../src/features/backup/keeping/expiry-plan.ts';

/** Shortly after 01:00 in February 2026, whose Sundays are days 1, 8, 15 and 22. */
const dayMs = (day: number): number => Date.UTC(2026, 1, day, 1, 0, 5);
const expiringAfter = (...args: Parameters<typeof afterBackup>) => expiringNow(afterBackup(...args));
const RESTORED = { systemId: '1', timeline: 2 };

function full(day: number, more: Partial<BackupEntry> = {}): BackupEntry {
  const backup = aBackup(`${day}F`, day, { startedAtMs: dayMs(day), finishedAtMs: dayMs(day) });
  return { ...entryOf(backup), state: 'ok', ...more };
}

function factsOn(day: number, backups: readonly (number | BackupEntry)[], backup: object = {}): RetentionFacts {
  const settings = settingsFor({ local: { kornak: { backup } }, shared: {} });
  const entries = backups.map((each) => (typeof each === 'number' ? full(each) : each));
  return { settings, backups: entries, earlier: [], isUpgrading: false, restored: undefined, nowMs: dayMs(day) };
}

test.each([
  ['a scheduled backup displaces the oldest', factsOn(15, [1, 8]), ['1F']],
  ['extra backups displace none', factsOn(11, [1, 8, 9, 10]), []],
  ['extra backups do not count later either', factsOn(15, [1, 8, 9, 10]), ['1F']],
  ['extra backups expire with the scheduled one before them', factsOn(22, [8, 9, 15]), ['8F', '9F']],
  [
    'a slow clock does not make a backup an extra one',
    factsOn(15, [1, full(8, { started_at: '2026-02-08T00:59Z' }), 9]),
    ['1F'],
  ],
  ['an explicit count includes extra backups', factsOn(9, [1, 8], { retention: { full: 2 } }), ['1F']],
  ['without a schedule, every backup counts', factsOn(9, [1, 8], { schedule: { full: 'off' } }), ['1F']],
  [
    'days keep the good backup before them',
    factsOn(10, [1, 2, full(3, { state: 'missing_wal' }), 9], { retention: { days: 5 } }),
    ['1F'],
  ],
])('%s', (_, facts, expired) => {
  expect(expiringAfter(facts, 'full')).toEqual(expired);
});

describe('after a restore', () => {
  const backups = [8, full(9, { state: 'other_timeline' }), full(10, { timeline: 2 })];
  const on = (day: number, retention: object) => ({ ...factsOn(day, backups, { retention }), restored: RESTORED });

  test.each([{ full: 2 }, { days: 2 }])('the retention %j spares the earlier backups for a week', (retention) => {
    expect(historyKeptUntilMs(on(11, retention))).toBe(dayMs(17));
    expect(expiringAfter(on(16, retention), 'full')).toEqual([]);
    expect(expiringAfter(on(17, retention), 'full')).toEqual(['8F', '9F']);
    expect(expiringAfter(on(16, { ...retention, days_after_restore: 0 }), 'full')).toEqual(['8F', '9F']);
  });

  test('differential backups are spared too', () => {
    expect(expiryRuns(on(11, { diff: 1 }), undefined)[0]?.args).not.toContain('--repo1-retention-diff=1');
  });

  test('a copy that is restored every night still expires old backups', () => {
    const nightly = [1, 2, 3, 4, 9].map((day) => full(day, { state: 'other_timeline' }));
    const facts = { ...factsOn(10, nightly, { retention: { full: 1 } }), restored: RESTORED };
    expect(expiringAfter(facts, 'full')).toEqual(['1F', '2F']);
  });

  test('a major upgrade is not taken for one', () => {
    expect(historyKeptUntilMs({ ...on(11, {}), restored: { ...RESTORED, checkpoint: '0/1' } })).toBeUndefined();
  });
});

test('expiring one backup does not apply a retention by time', () => {
  const [run] = expiryRuns(factsOn(20, [1, 2, 3], { retention: { days: 7 } }), '3F');
  expect(run).toEqual({ set: '3F', args: ['--repo1-retention-full-type=count', '--repo1-retention-full=9999999'] });
});

test.each([
  ['a count', { full: 2 }, undefined, ['1F']],
  ['an age', { full: 1, days: 5 }, undefined, ['1F']],
  ['an age that no backup has', { full: 1, days: 30 }, undefined, []],
  ['a label', { full: 1 }, '2F', ['2F']],
])('until an upgrade is finished, %s expires only backups of the new version', (_, retention, label, expired) => {
  const earlier = [-2, -1].map((day) => ({ ...full(day), postgresql_version: 14 }));
  const facts = factsOn(10, [1, 2, full(3, { state: 'damaged' }), 9], { retention });
  const runs = expiryRuns({ ...facts, earlier, isUpgrading: true }, label);
  expect(runs.flatMap(({ set }) => set ?? [])).toEqual(expired);
  expect(runs.at(-1)?.args).toContain(`--repo1-retention-archive=${6 - expired.length}`);
});

describe('with a kept backup', () => {
  const mark = { kind: 'name', name: 'audit', until: new Date(dayMs(100)).toISOString() } as const;
  const kept = { label: '0F', type: 'full', startedAtMs: 0, isSound: true } as const;
  const retention = { full: 1 };
  const plan = (facts: RetentionFacts) => {
    const others = [...facts.earlier, ...facts.backups].map(({ label }) => ({ ...kept, label }));
    return planExpiry([{ ...kept, keeping: { version: 1, marks: [mark], end_only: true } }, ...others], facts);
  };

  test('a clock that jumps ahead does not end its mark', () => {
    expect(plan(factsOn(400, [8, 400], { retention })).expires).toEqual(['8F']);
    expect(plan(factsOn(401, [400], { retention })).expires).toEqual([]);
    expect(plan(factsOn(101, [94, 101], { retention })).expires).toEqual(['0F', '94F']);
  });

  test('a restore and an unfinished upgrade still hold the earlier backups and their WAL', () => {
    const restored = { ...factsOn(9, [8, full(9, { timeline: 2 })], { retention }), restored: RESTORED };
    expect(plan(restored).expires).toEqual([]);
    const earlier = [{ ...full(1), postgresql_version: 14 }];
    const { expires, runs } = plan({ ...factsOn(9, [8, 9], { retention }), earlier, isUpgrading: true });
    expect([expires, runs.at(-1)?.args.at(-1)]).toEqual([['8F'], '--repo1-retention-archive=2']);
  });
});
