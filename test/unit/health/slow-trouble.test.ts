import { expect, test } from 'vitest';
import { stops } from '../../../src/client/planned-work/findings.ts';
import type { LocalMember } from '../../../src/features/feature.ts';
import { HOLDER_CONDITIONS } from '../../../src/features/health/conditions/holders.ts';
import { RESOURCE_CONDITIONS } from '../../../src/features/health/conditions/resources.ts';
import { SCHEMA_CONDITIONS } from '../../../src/features/health/conditions/schema.ts';
import { SchemaScan } from '../../../src/features/health/facts/schema-scan.ts';
import { verdictOf } from '../../../src/features/health/verdict.ts';
import { diagnose } from '../../../src/features/monitor/doctor/diagnose.ts';
import { CAUSES, type Change, holders, inSchema, machineUse, snapshotAfter } from '../../support/health-cases.ts';

function slot(name: string, age: number, seconds: number): Change {
  const holder = { kind: 'replication slot', name, age } as const;
  const horizons = [{ ...holder, xid: '9', unchanged_seconds: seconds }];
  return { a: { ...holders({ horizons }), workload: { vacuum_holder: holder } } };
}

const REPORT = {
  pid: 7,
  user: 'app',
  database: 'shop',
  application: null,
  state: '',
  transaction_seconds: 1800,
  state_seconds: 1800,
};

test.each<[string, Change, string[]]>([
  ['a report of half an hour on a replica', { c: holders({ oldest_snapshot: REPORT }) }, []],
  ['a replica that is idle for as long', { c: holders({ idle_snapshot: REPORT }) }, ['vacuum_held_back']],
  ['a slot that advances', slot('cdc', 1e6, 30), []],
  ['a slot in a quiet cluster', slot('cdc', 50, 9000), []],
  ['a stalled slot', slot('cdc', 1e6, 9000), ['vacuum_held_back']],
  ['a very old one', slot('cdc', 1e8, 9000), ['vacuum_held_back']],
  ['a dump on a replica', slot('c', 1e6, 9000), []],
  ['a very old dump', slot('c', 1e8, 0), ['vacuum_held_back']],
  ['a burst of notifications', { a: holders({}, 2 ** 24) }, []],
  ['a busy machine', machineUse(15, 90, 90), []],
  ['a peak of another program', machineUse(5, 100, 99, 0), []],
  ['a peak of queries', machineUse(5, 100, 50), ['cpu_busy']],
  ['a program that never stops', machineUse(15, 100, 50, 0), ['cpu_exhausted']],
  ['a sequence above both thresholds', CAUSES.sequence_limit_imminent, ['sequence_limit_imminent']],
  ['a database that cannot be read', inSchema({ errors: ['refused'] }), ['queries_failed']],
])('doctor judges %s', (_, change, expected) => {
  expect(diagnose(snapshotAfter(change)).findings.map(({ condition }) => condition)).toEqual(expected);
});

test('an alert stays while its facts are incomplete', () => {
  const verdict = verdictOf(snapshotAfter({ ...inSchema({ unchecked: ['shop'] }), ...machineUse(2, 100, 50) }));
  expect(verdict.covers({ alert: 'invalid_index', member: '' })).toBe(false);
  expect(verdict.covers({ alert: 'cpu_exhausted', member: 'c' })).toBe(false);
  expect(verdict.covers({ alert: 'memory_exhausted', member: 'c' })).toBe(true);
});

test('slow trouble stops no planned work', () => {
  for (const [condition, { severity }] of Object.entries({
    ...HOLDER_CONDITIONS,
    ...RESOURCE_CONDITIONS,
    ...SCHEMA_CONDITIONS,
  }))
    expect(stops({ condition, severity, member: null, summary: '' }, 'drill'), condition).toBe(false);
});

test.each(['routine', 'fresh'] as const)('%s scans that fail slowly take little of a day', async (pace) => {
  let nowMs = 0;
  let busyMs = 0;
  const sql: LocalMember['sql'] = ({ database }, work) => {
    if (database === undefined) return work(() => Promise.resolve([{ datname: 'shop' }]));
    nowMs += 2_000;
    busyMs += 2_000;
    return Promise.reject(new Error('refused'));
  };
  const scan = new SchemaScan({ sql }, () => nowMs);
  for (; nowMs < 86_400_000; nowMs += 30_000) await scan.refresh(pace);
  expect(busyMs / nowMs).toBeLessThan(0.003);
  expect(scan.facts).toMatchObject({ unchecked: [], errors: [expect.stringContaining('refused')] });
});
