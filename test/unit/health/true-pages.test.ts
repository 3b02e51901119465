import { describe, expect, test, vi } from 'vitest';
import { isSilenced } from '../../../src/features/alerts/ledger/queue.ts';
import { StartupWatch } from '../../../src/features/alerts/startup-watch.ts';
import type { StartupFacts } from '../../../src/features/health/facts/startup.ts';
import type { Snapshot } from '../../../src/features/health/snapshot.ts';
import { keyOf, verdictOf } from '../../../src/features/health/verdict.ts';
import { diagnose } from '../../../src/features/monitor/doctor/diagnose.ts';
import { healthyView, NO_HISTORY, NOW_MS, probe, snapshotFor } from '../../support/alert-builders.ts';
import { type Change, snapshotAfter } from '../../support/health-cases.ts';

const alertsOf = (snapshot: Snapshot): readonly string[] => verdictOf(snapshot).findings.map(keyOf);
const silent = (...names: string[]) => names.map((name) => probe(name, { isReachable: false }));

describe('when no name resolves', () => {
  const unresolved = ['a', 'b', 'c'].map((member) => ({ member, host: member, why: 'ENOTFOUND', isRemembered: false }));
  const seen = (view: Snapshot['view']): Snapshot => ({
    ...snapshotFor({ members: silent('a', 'b', 'c'), view }),
    history: { ...NO_HISTORY, observer: 'b', unresolved },
  });

  test('a member only warns while etcd shows a leader', () => {
    expect(alertsOf(seen(healthyView()))).toEqual(['dns_failing/b']);
  });

  test('it pages when the lock expires', () => {
    expect(alertsOf(seen(healthyView({ leader: undefined })))).toContain('no_primary/');
  });

  test('without etcd, it reports its isolation with the cause', () => {
    expect(alertsOf(seen(undefined))).toEqual(['member_isolated/b', 'dns_failing/b']);
    expect(verdictOf(seen(undefined)).findings[0]?.summary).toContain('ENOTFOUND');
  });
});

test('two of five members without etcd do not claim that there is no primary', () => {
  const members = [...silent('a', 'd', 'e'), probe('b'), probe('c')];
  const history = { ...NO_HISTORY, observer: 'b' };
  expect(alertsOf({ ...snapshotFor({ members }), history })).toEqual(['member_isolated/b']);
});

test.each<[string, NonNullable<Change['c']>, string]>([
  ['has not reported since the failover', { proxy: { writesTo: 'c', knownPrimary: 'c' } }, 'proxy_offline/'],
  ['is older, and its member is gone', { isGone: true, proxy: { writesTo: 'c' } }, 'proxy_offline/'],
  ['knows the primary', { isGone: true, proxy: { writesTo: 'c', knownPrimary: 'a' } }, 'proxy_failing/'],
])('a wrong route from a router that %s', (_, c, alert) => {
  expect(alertsOf(snapshotAfter({ c })).filter((key) => key.startsWith('proxy'))).toEqual([alert]);
});

test('each new crash is a new event, and an old one raises nothing', () => {
  const after = (...agesS: number[]) => {
    const crashes = agesS.map((ageS) => ({
      at_ms: NOW_MS - 1000 * ageS,
      process: 'server process',
      pid: 7,
      signal: 9,
    }));
    return verdictOf(snapshotAfter({ c: { facts: { crashes } } })).findings[0];
  };
  expect(after(301)).toBeUndefined();
  expect(after(301, 9, 2)?.summary).toContain('2 times');
  expect(after(9, 2)?.event).not.toBe(after(9)?.event);
});

test.each([
  ['postmaster', 'succeeded', 20, []],
  ['postmaster', 'running', 20, ['postgres_crashed/c']],
  ['postmaster', 'succeeded', 5, ['postgres_crashed/c']],
  ['server process', 'succeeded', 20, ['postgres_crashed/c']],
])('a killed %s and a fire drill (%s), %i s ago', (process, state, ageS, alerts) => {
  const ago = (seconds: number): string => new Date(NOW_MS - 1000 * seconds).toISOString();
  const operations = [{ kind: 'fire drill', state, started_at: ago(60), ended_at: ago(10) } as never];
  const crashes = [{ at_ms: NOW_MS - 1000 * ageS, process, pid: 7, signal: 9 }];
  expect(alertsOf(snapshotAfter({ c: { facts: { crashes } }, more: { operations } }))).toEqual(alerts);
});

test('startup hazards are read hourly, and at every reading until they are repaired', async () => {
  const hba = { file: '/hba', source: 'file', rules: [] } as const;
  const sound: StartupFacts = { config_file: '/f', hba, other_services: [], older_debian_clusters: [] };
  const read = vi.fn(() => Promise.resolve(sound));
  const watch = new StartupWatch();
  for (const minute of [0, 1, 59]) await watch.refresh(minute * 60_000, read);
  expect(read).toHaveBeenCalledTimes(1);
  read.mockResolvedValueOnce({ ...sound, other_services: [{ kind: 'systemd-unit', name: 'x', file: '/x' }] });
  for (const minute of [60, 61, 62]) await watch.refresh(minute * 60_000, read);
  expect(read).toHaveBeenCalledTimes(3);
  expect(watch.facts).toEqual(sound);
});

test('a silence for no_primary covers the last member of a planned outage', () => {
  const ledger = { silences: [{ alert: 'no_primary', member: '', endsMs: 100 }] } as never;
  expect(isSilenced(ledger, { alert: 'member_isolated', member: 'b' }, 0)).toBe(true);
  expect(isSilenced(ledger, { alert: 'member_down', member: 'b' }, 0)).toBe(false);
});

test('an invalid pg_hba.conf is not called repaired while a member is down', () => {
  const isCleared = (change: Change) => verdictOf(snapshotAfter(change)).covers({ alert: 'hba_invalid', member: '' });
  const a = { inspection: { hba: { file: '/hba', source: 'file', rules: [] } } } as const;
  expect(isCleared({ a })).toBe(true);
  expect(isCleared({ a, c: { isGone: true } })).toBe(false);
});

describe('a machine that fails every new session', () => {
  const concerns = [{ kind: 'machine', detail: 'every new session fails: could not fork' }] as const;
  const exhausted = { key: { kornak: { protocol: 1, can: [], concerns } } };

  test('pages for the primary, quotes the error, and advises a switchover last', () => {
    expect(diagnose(snapshotAfter({ a: exhausted })).findings).toMatchObject([
      {
        severity: 'critical',
        summary: expect.stringContaining('could not fork'),
        fix: expect.stringMatching(/^Raise the limit.*Switch over only if/),
        commands: [expect.stringMatching(/^kornakctl switchover /)],
      },
    ]);
  });

  test('does not page for a standby', () => {
    expect(alertsOf(snapshotAfter({ c: exhausted }))).toEqual([]);
  });
});
