import { expect, test } from 'vitest';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { Facts } from '../../../src/features/upgrade/check/facts.ts';
import { type Findings, firstObstacle, planOf } from '../../../src/features/upgrade/check/review.ts';
import type { MemberReport } from '../../../src/features/upgrade/protocol.ts';
import { configKey, member, view } from '../../support/core-builders.ts';

const able = (name: string) => member(name, { replicationState: 'streaming', kornak: { protocol: 1, can: [] } });
const cluster = (more: Partial<ClusterView> = {}) => view({ members: [able('a'), able('b')], ...more });
const facts = (more: object = {}) =>
  ({
    slots: [],
    earlyTables: [],
    subscriptions: [],
    standbys: ['b'],
    catalogBytes: 80_000_000,
    template: { has_checksums: true },
    ...more,
  }) as unknown as Facts;
const TEXT = { versions: { 'icu locale de': '153.120', 'libc locale de_DE': '2.36' }, hashes: { 'own.stop': 'ab' } };
const REPORT: MemberReport = { problems: [], warnings: [], release: '18.1', text: TEXT };
const reports = (ofReplica: Partial<MemberReport>) =>
  new Map([
    ['a', REPORT],
    ['b', { ...REPORT, ...ofReplica }],
  ]);
const KEEP = { request: { to: 18, keep: 'b' } };
const SUBSCRIBED = { facts: facts({ subscriptions: [{ name: 'prices', database: 'shop' }] }) };
const HEALTHY: Findings = {
  view: cluster(),
  primary: 'a',
  from: 15,
  request: { to: 18 },
  facts: facts(),
  reports: reports({}),
  backupAgeMs: 0,
  running: [],
  clientTimeoutMs: 120_000,
  rehearsedMs: 10_000,
  reindexMs: undefined,
};

test.each<[string, string, Partial<Findings>]>([
  ['a healthy cluster', '', {}],
  ['the same version', 'KN0270', { from: 18 }],
  ['both times for the rebuild', 'KN0270', { request: { to: 18, reindex_first: true, reindex_later: true } }],
  ['keeping the primary', 'KN0270', { request: { to: 18, keep: 'a' } }],
  ['a standby cluster', 'KN7404', { view: cluster({ config: configKey({ standby_cluster: { host: 'other' } }) }) }],
  [
    'a Patroni member',
    'KN7404',
    { view: cluster({ members: [able('a'), { ...able('b'), data: { ...able('b').data, kornak: undefined } }] }) },
  ],
  [
    'another ICU on a replica',
    'KN0273',
    { reports: reports({ text: { ...TEXT, versions: { 'icu locale de': '153.136' } } }) },
  ],
  [
    'another dictionary on a replica',
    'KN0273',
    { reports: reports({ text: { ...TEXT, hashes: { 'own.stop': 'cd' } } }) },
  ],
  ['an install user that cannot log in', 'KN0273', { facts: facts({ installUserFix: 'ALTER ROLE founder LOGIN' }) }],
  ['different releases', 'KN0274', { reports: reports({ release: '18.2' }) }],
  ['keeping a delayed replica', 'KN0273', { ...KEEP, reports: reports({ is_delayed: true }) }],
  [
    'keeping the only standby in strict mode',
    'KN0273',
    { ...KEEP, view: cluster({ config: configKey({ synchronous_mode: true, synchronous_mode_strict: true }) }) },
  ],
  [
    'an idle logical slot and no backup',
    'KN0281,KN0279',
    { backupAgeMs: Infinity, facts: facts({ slots: [{ slot_name: 'feed', plugin: 'pgoutput', active: false }] }) },
  ],
  ['a table with a system OID', 'KN0273', { facts: facts({ earlyTables: ['shop.public.orders'] }) }],
  ['an unknown version', 'KN5017', { request: { to: 40 } }],
  ['an unknown version that is allowed', '', { request: { to: 40, allow_unknown_version: true } }],
  ['large objects that every user can read', 'KN0273', { facts: facts({ hasOpenLargeObjects: true }) }],
  ['a subscription on 16', 'KN0280', { ...SUBSCRIBED, from: 16 }],
  ['a subscription on 17', '', { ...SUBSCRIBED, from: 17 }],
])('%s gives "%s"', (_, codes, more) => {
  const findings = { ...HEALTHY, ...more };
  expect(
    firstObstacle(findings)?.code ??
      planOf(findings)
        .problems.map(({ code }) => code)
        .join(),
  ).toBe(codes);
});

test("the plan warns if the wait exceeds PgBouncer's timeout", () => {
  expect(planOf(HEALTHY)).toMatchObject({ expected_wait_ms: 15_000, warnings: [] });
  expect(planOf({ ...HEALTHY, clientTimeoutMs: 14_000 }).warnings).toEqual([
    expect.stringContaining('query_wait_timeout'),
  ]);
});

test("a replica without the primary's checksums is cloned", () => {
  const actionOf = (hasChecksums: boolean) =>
    planOf({ ...HEALTHY, reports: reports({ has_checksums: hasChecksums }) }).members[1]?.action;
  expect([actionOf(true), actionOf(false)]).toEqual(['link', 'clone']);
});

test('the plan says how to keep the room for locks when it reaches PostgreSQL 19', () => {
  const config = configKey({ postgresql: { parameters: { max_locks_per_transaction: 200 } } });
  const warnings = (to: number, more = {}) =>
    planOf({ ...HEALTHY, view: cluster(more), request: { to } }).warnings.join();
  expect(warnings(19, { config })).toContain('edit-config -p max_locks_per_transaction=400');
  expect(warnings(18, { config }) + warnings(19)).not.toContain('max_locks');
});

test('a replica with another C library is a warning', () => {
  const text = { ...TEXT, versions: { 'libc locale de_DE': '2.41' } };
  expect(planOf({ ...HEALTHY, reports: reports({ text }) })).toMatchObject({
    problems: [],
    warnings: [expect.stringContaining('another C library')],
  });
});
