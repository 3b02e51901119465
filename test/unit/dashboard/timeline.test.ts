import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { storedEventsOf } from '../../../src/api/status/stored-event.ts';
import { timelineOf } from '../../../src/features/dashboard/state/timeline.ts';
import { failoverEvents } from '../../support/mock-dashboard.ts';

const END = Date.parse('2026-03-01T03:00:00Z');

function request(kind: string, atMs: number, text = 'POST /failover {}'): object {
  return {
    kind,
    member: 'pg1',
    wallAt: new Date(atMs).toISOString(),
    text,
    evidence: { user: 'api', claims: 'alice (dashboard)' },
  };
}

test('the steps of a failover follow each other and add up to its duration', () => {
  const [change] = timelineOf(storedEventsOf([failoverEvents(END)])).changes;
  expect(change).toMatchObject({ kind: 'failover', from: 'pg2', to: 'pg1', totalMs: 1_900, actor: undefined });
  expect(change?.cause).toBe('PostgreSQL exited unexpectedly');
  expect(change?.steps.map(({ startMs, durationMs }) => [startMs, durationMs])).toEqual([
    [0, 700],
    [700, 550],
    [1_250, 50],
    [1_300, 600],
  ]);
});

test('every recorded leader change is listed once, newest first', () => {
  const lonePromotion = failoverEvents(END + 7_200_000).slice(-1);
  const events = storedEventsOf([failoverEvents(END), failoverEvents(END + 3_600_000), lonePromotion]);
  expect(timelineOf(events).changes.map(({ at }) => at)).toEqual([END + 3_600_000, END]);
});

test('requests are paired and attributed by their fields, whatever their text', () => {
  const audited = (kind: string, atMs: number, id: string) => ({
    ...request(kind, atMs, kind),
    request: { id, route: 'POST /failover' },
  });
  const requests = [
    audited('request.asked', END - 5_000, 'a'),
    audited('request.asked', END - 4_000, 'b'),
    audited('request.answered', END + 1, 'a'),
  ];
  const { entries, changes } = timelineOf(storedEventsOf([failoverEvents(END), requests]));
  expect(entries.filter(({ isAnswered }) => isAnswered).map(({ at }) => at)).toEqual([END - 5_000]);
  expect(changes[0]?.actor).toBe('alice (dashboard)');
});

test('a request that Kornak 0.2 stored is marked as answered only by its own response', () => {
  const requests = [
    request('request.asked', END, 'POST /restart {}'),
    request('request.asked', END + 1, 'POST /restart {}'),
    request('request.answered', END + 2, 'POST /restart {}: 200'),
    request('request.asked', END + 3),
  ];
  const { entries } = timelineOf(storedEventsOf([requests]));
  expect(entries.filter(({ isAnswered }) => isAnswered).map(({ at }) => at)).toEqual([END + 1]);
});

test('a leader change is attributed to a request only while that is unanswered', () => {
  const actorWith = (requests: object[]) =>
    timelineOf(storedEventsOf([failoverEvents(END), requests])).changes[0]?.actor;
  const asked = request('request.asked', END - 5_000);
  expect(actorWith([asked, request('request.answered', END + 100)])).toBe('alice (dashboard)');
  expect(actorWith([asked, request('request.answered', END - 4_000)])).toBeUndefined();
});

test.each([
  ['a prompt failover', 200, 0, true],
  ['a late failover', 60, 60_000, true],
  ['a late failover', 200, 60_000, false],
])('%s, followed by %i requests', (_, count, delayMs, isAutomatic) => {
  const [crash, ...rest] = failoverEvents(END);
  const events = [{ ...crash, wallAt: new Date(END - 1_900 - delayMs).toISOString() }, ...rest];
  const audit = Array.from({ length: count }, (__, at) => request('request.answered', END + at, 'POST /reload: 202'));
  expect(timelineOf(storedEventsOf([events, audit])).changes).toMatchObject([{ isAutomatic }]);
});

test('the timeline words every request that the audit records', () => {
  const { paths } = JSON.parse(readFileSync('openapi.json', 'utf8')) as { paths: Record<string, object> };
  const entries = Object.entries(paths).flatMap(([path, methods]) =>
    ['post', 'put', 'patch', 'delete']
      .filter((method) => method in methods && !['/failsafe', '/wakeup'].includes(path))
      .map((method) => `${method.toUpperCase()} ${path.replaceAll(/\{\w+\}/g, 'x')}: 200`),
  );
  const shown = timelineOf(storedEventsOf([entries.map((text) => request('request.answered', END, text))])).entries;
  expect(shown.map(({ text }) => text).filter((text) => entries.includes(text))).toEqual([]);
  expect(shown.length).toBeGreaterThan(50);
});

test('secrets in an event are masked', () => {
  const event = { ...request('job.failed', END, 'cannot connect: password=hunter2'), evidence: { token: 'hunter3' } };
  const timeline = timelineOf(storedEventsOf([[event]]));
  expect(timeline.entries).toMatchObject([{ level: 'critical', actor: 'pg1' }]);
  expect(JSON.stringify(timeline)).not.toContain('hunter');
});

test.each([
  [
    'POST /kornak/admin/access change, confirmed: 200',
    'pg1 accepted a request to plan or apply a change to a user or database',
  ],
  [
    'POST /switchover {"leader":"pg2"}: 412 leader name does not match',
    'pg1 refused a request to switch over: leader name does not match',
  ],
  ['PATCH /config ttl, pause: 503', 'pg1 could not complete a request to change the configuration (ttl, pause)'],
  ['PATCH /config pause=true: 200', 'pg1 accepted a request to pause automatic failover'],
  ['PATCH /config pause=false: 200', 'pg1 accepted a request to resume automatic failover'],
  ['PATCH /config pause: 200', 'pg1 accepted a request to pause or resume automatic failover'],
  ['POST /kornak/cache/preparation/warming: 200', 'pg1 accepted a request to warm its cache before a planned stop'],
  ['POST /reload: 202', 'pg1 accepted a request to reload the configuration'],
  ['POST /unknown: 200', 'POST /unknown: 200'],
])('the timeline words %s', (stored, shown) => {
  expect(timelineOf(storedEventsOf([[request('request.answered', END, stored)]])).entries[0]?.text).toBe(shown);
});
