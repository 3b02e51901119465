// The history tells Kornak's work, and what a switchover brings, from changes in the application.
import { expect, test } from 'vitest';
import type { OperationRecord } from '../../../src/core/operations/record.ts';
import { errorsIn } from '../../../src/features/history/record/errors.ts';
import { operationMarks } from '../../../src/features/history/record/marks.ts';
import { SLICE_MS } from '../../../src/features/history/tiers.ts';
import type { QueryUsage, Slice } from '../../../src/features/history/usage.ts';
import { entriesIn } from '../../../src/postgres/access/logs/log-entries.ts';
import { queryUsage, reportOf, sliceOf, START } from '../../support/mock-history.ts';

const TIME = '2026-05-01 03:00:00.000 UTC';
const ENDED = 'terminating connection due to administrator command';
const TIMEOUT = 'canceling statement due to lock timeout';
type Line = readonly [user: string, application: string, message: string, statement: string];

const FORMATS = {
  stderr: ([user, , message, statement]: Line) =>
    [
      `FATAL:  ${message}`,
      'CONTEXT:  a function',
      ...(statement ? [`STATEMENT:  ${statement.replace('\n', '\n\t')}`] : []),
    ]
      .map((text) => `${TIME} [7] ${user}@shop ${text}`)
      .join('\n'),
  csvlog: ([user, application, message, statement]: Line) =>
    `${TIME},"${user}","shop",7,"[local]",1.7,1,"idle",${TIME},3/0,0,FATAL,57P01,"${message}",,,,,"a ""b"", c",${statement && `"${statement}"`},,,"${application}","client backend",,0`,
  jsonlog: ([user, application, message, statement]: Line) =>
    JSON.stringify({
      user,
      application_name: application,
      error_severity: 'FATAL',
      message,
      statement: statement || undefined,
    }),
};

test.each(['stderr', 'csvlog', 'jsonlog'] as const)("only the applications' requests fail in a %s", (format) => {
  const lines: readonly Line[] = [
    ['kornak_probe', '', ENDED, 'BEGIN'],
    ['postgres', 'Kornak features', TIMEOUT, 'select 1,\n2 from pg_class'],
    ['postgres', 'Kornak analyze', ENDED, 'ANALYZE orders'],
    ['shop', '', 'the database system is shutting down', ''],
    ['shop', 'web', ENDED, ''],
    ['shop', 'web', ENDED, 'select from orders'],
    ['shop', 'web', TIMEOUT, 'select from pg_class'],
    ['postgres', 'web', TIMEOUT, "set lock_timeout = 1; select from orders where id = current_setting('app.id')"],
  ];
  const entries = entriesIn(`${lines.map(FORMATS[format]).join('\n')}\n`, format);
  expect(errorsIn(entries, ['postgres']).errors).toEqual({ ended: 1, timeout: 2 });
});

test('the end of streaming at a switchover is no failed request', () => {
  const line = `${TIME} [7] FATAL:  could not send end-of-streaming message to primary: no COPY in progress`;
  expect(errorsIn(entriesIn(line, 'stderr'), []).errors).toEqual({});
});

const sampled = (id: string, wait: string, ms: number): QueryUsage => ({
  ...queryUsage(id, 0, 0),
  waits: { [wait]: ms },
});
const minute = (index: number, queries: readonly QueryUsage[], more: Partial<Slice> = {}): Slice[] =>
  Array.from({ length: 6 }, (_, step) => sliceOf(START + (6 * index + step) * SLICE_MS, queries, more));
const REPLICA = { is_leader: false };
const marks = [{ at_ms: START, kind: 'switchover', text: 'switchover from pg1 to pg2' }];

test.each([
  [SLICE_MS, /^Kornak's own CHECKPOINT on pg1/, null],
  [undefined, /^A new query/, 'new'],
])('a CHECKPOINT is named after who ran it (%#)', async (ownMs, summary, change) => {
  const shop = queryUsage('list', 500, 1);
  const checkpoint = { ...sampled('1', 'Other', SLICE_MS), own_ms: ownMs };
  const pg1 = [...minute(-1, [shop]), ...minute(0, [shop, checkpoint])];
  const { findings, queries } = await reportOf({ pg1 }, 6, { texts: { 1: 'CHECKPOINT' } });
  expect(findings[0]?.summary).toMatch(summary);
  expect(queries[0]?.change).toBe(change);
});

test('a query that moved with the primary is not new, and one that came later is', async () => {
  const moved = sampled('list', 'CPU', 20_000);
  const later = sampled('report', 'CPU', 30_000);
  const pg1 = [...minute(-1, []), ...minute(0, [], REPLICA)];
  const pg2 = [...minute(-1, [], REPLICA), ...minute(0, [moved]).slice(0, 3), ...minute(0, [moved, later]).slice(3)];
  const { queries } = await reportOf({ pg1, pg2 }, 6, { marks });
  expect(queries.map(({ query_id: id, change }) => [id, change])).toEqual([
    ['list', null],
    ['report', 'new'],
  ]);
});

const READING = { details: { events: { 'IO:DataFileRead': 2e5 }, counts: { ms: SLICE_MS, checkpoints: 1 } } };
const COUNTED = { details: { counts: { ms: SLICE_MS } } };

test.each([
  ['with pg_stat_statements', minute(-1, [queryUsage('list', 800, 1)], COUNTED), queryUsage('list', 250, 800, 'IO')],
  ['without it', minute(-1, [], COUNTED), sampled('list', 'IO', 2e5)],
  ["without the old primary's history", [], queryUsage('list', 250, 800, 'IO')],
])('a cold cache is named first %s', async (_, pg1, query) => {
  const pg2 = [...minute(-1, [], { ...REPLICA, ...COUNTED }), ...minute(0, [query], READING)];
  const { findings } = await reportOf({ pg1, pg2 }, 6, { marks });
  expect(findings[0]?.summary).toMatch(/^The cache of pg2 was cold after the switchover from pg1 to pg2/);
  expect(findings.map(({ kind }) => kind)).not.toContain('new');
});

test('waits for the disk are not put on an idle replica when a report has just ended', async () => {
  const pg1 = [
    ...minute(-1, [queryUsage('report', 10, 3_000)]),
    ...minute(0, [], { waits: { IO: 2e4, SyncRep: 6e4 } }),
  ];
  const pg2 = [...minute(-1, [], REPLICA), ...minute(0, [], REPLICA)];
  expect(JSON.stringify((await reportOf({ pg1, pg2 }, 6)).findings)).toContain('the disk of pg1');
});

test('reads that begin long after a switchover are no cold cache', async () => {
  const pg2 = [...minute(0, [queryUsage('list', 800, 1)]), ...minute(1, [queryUsage('list', 250, 800, 'IO')], READING)];
  expect(JSON.stringify((await reportOf({ pg2 }, 12, { marks })).findings)).not.toContain('was cold');
});

test.each([
  ['backup', { state: 'running' }, {}, 'pg3'],
  ['drill', { state: 'succeeded', ended_at: '2026-05-01T00:00:05Z' }, {}, 'pg3'],
  ['drill', { state: 'failed', ended_at: '2026-05-01T00:00:05Z' }, { problem: {} }, 'pg3'],
  ['backup', { state: 'succeeded', ended_at: '2026-05-01T00:00:05Z' }, { problem: {} }, 'pg1'],
])('a %s is marked once, on the member that did the work (%#)', async (kind, end, stepEnd, worker) => {
  const own = { id: '1', kind, member: 'pg1', state: 'running', started_at: new Date(START).toISOString() };
  const step = { ...own, id: '2', parent: '1', member: 'pg3' };
  const stages = [
    [own],
    [step, own],
    [
      { ...step, ...stepEnd },
      { ...own, ...end },
    ],
  ] as unknown as OperationRecord[][];
  const report = await reportOf({ pg1: minute(0, []) }, 6, { marks: stages.flatMap(operationMarks) });
  expect(report.marks.map(({ text }) => text)).toEqual([`${kind} on ${worker}`]);
});
