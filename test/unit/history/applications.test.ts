// When an application counts as locked out or silent, and whose work is the application's.
import { expect, test } from 'vitest';
import type { Series } from '../../../src/features/history/model.ts';
import { ActingLogins } from '../../../src/features/history/record/acting-logins.ts';
import { applicationWork } from '../../../src/features/history/record/application-work.ts';
import { total } from '../../../src/features/history/series.ts';
import { APPLICATIONS, type Applications, NO_APPLICATIONS } from '../../../src/features/history/trouble/application.ts';
import { withObservation } from '../../../src/features/history/trouble/applications.ts';
import { lockouts } from '../../../src/features/history/trouble/lockouts.ts';
import { silentApplications } from '../../../src/features/history/trouble/pauses.ts';
import { AUTH_USER } from '../../../src/features/routing/pgbouncer/auth-sql.ts';

const SHOP = 'shop\tshop';
const JOB = 'job\tshop';
const HOUR = 60;
const DAY = 24 * 60;
const BUSY = { [SHOP]: 20 };

type Step = readonly [minutes: number, work: Series, refusals?: Series];

/** One character for each slice: `L` is locked out, `S` is silent, and `.` is neither. */
function states(...steps: readonly Step[]): string {
  return statesAfter(NO_APPLICATIONS, ...steps);
}

function statesAfter(known: Applications, ...steps: readonly Step[]): string {
  let applications = known;
  let text = '';
  let lockedOutFor = 0;
  for (const [minutes, work, refusals = {}] of steps)
    for (let slice = 0; slice < 6 * minutes; slice += 1) {
      const seen = { at: 10_000 * text.length, work, refusals, hasTrouble: lockedOutFor >= 7 };
      const isLockedOut = total(lockouts(applications, seen)) > 0;
      lockedOutFor = isLockedOut ? lockedOutFor + 1 : 0;
      applications = withObservation(applications, seen);
      text += isLockedOut ? 'L' : silentApplications(applications).length > 0 ? 'S' : '.';
    }
  return text;
}

function times(count: number, ...steps: readonly Step[]): Step[] {
  return Array.from({ length: count }, () => steps).flat();
}

const EVENING = [10, 5, 2, 1, 0.3].map((rate): Step => [20, { [SHOP]: rate }]);

test.each<[string, ...Step[]]>([
  ['five minutes of work', [5, BUSY]],
  ['a deploy of a minute', [HOUR, BUSY], [1, {}], [3, BUSY]],
  ['a rollout that drains the traffic', [HOUR, BUSY], [0.5, { [SHOP]: 8 }], [0.5, { [SHOP]: 2 }]],
  ['a lockout', [10, BUSY], [5, {}, { [SHOP]: 100 }], [3, BUSY]],
  ['days with quiet nights', ...times(3, [16 * HOUR, BUSY], ...EVENING, [6 * HOUR, {}]), [HOUR, BUSY]],
  ['days with one earlier outage', [3 * DAY, BUSY], [10, {}], [10, BUSY]],
])('after %s, a silence is reported from two minutes to an hour', (_, ...steps) => {
  expect(states(...steps, [2 * HOUR, {}]).slice(-12 * HOUR)).toMatch(/^\.{11}S{349}\.+$/);
});

test('a health check each minute does not end a silence', () => {
  expect(states([HOUR, BUSY], ...times(5, [5 / 6, {}], [1 / 6, { [SHOP]: 0.1 }]))).toMatch(/^\.+S{19}$/);
});

test('a lockout is found after a long deploy, and ends after a day', () => {
  expect(states([HOUR, BUSY], [10, {}], [DAY, {}, { [SHOP]: 50 }])).toMatch(/^\.+S+L+\.+$/);
});

test("another application's work does not hide a silence", () => {
  expect(states([HOUR, { ...BUSY, [JOB]: 500 }], [2, { [JOB]: 500 }])).toMatch(/S$/);
});

test.each<[string, ...Step[]]>([
  ['a deploy of a minute', [HOUR, BUSY], [1, {}], [HOUR, BUSY]],
  ['nights', ...times(3, [16 * HOUR, BUSY], ...EVENING, [6 * HOUR, {}])],
  ['a nightly job beside the shop', ...times(3, [20 * HOUR, BUSY], [4 * HOUR, { ...BUSY, [JOB]: 300 }]), [5, BUSY]],
  ['short bursts', ...times(50, [1, BUSY], [3, {}])],
  ['bursts of four minutes', ...times(50, [4, BUSY], [2.5, {}])],
  ['one long statement', [HOUR, { [JOB]: 0.1 }], [HOUR, {}]],
  ['a change to a second user', [HOUR, BUSY], [HOUR, { 'shop_b\tshop': 20 }]],
  ['a scanner during a deploy', [HOUR, BUSY], [1.5, {}, { 'admin\tshop': 99, 'shop\tother': 99, '\t': 99 }]],
  ['an old job', [HOUR, BUSY], [HOUR, BUSY, { [SHOP]: 50 }]],
  ['an old job during a deploy', [HOUR, BUSY, { [SHOP]: 50 }], [1.5, {}, { [SHOP]: 50 }]],
  ['a scanner after a job', [DAY, BUSY], [20, { ...BUSY, [JOB]: 500 }], [5, BUSY], [HOUR, BUSY, { [JOB]: 50 }]],
  ['a retired user', [HOUR, BUSY], [1, { 'shop_b\tshop': 20 }], [DAY, { 'shop_b\tshop': 20 }, { [SHOP]: 1 }]],
  ['a user that last worked yesterday', [3, BUSY], [DAY, {}], [5, {}, { [SHOP]: 50 }]],
])('%s: nothing is reported', (_, ...steps) => {
  expect(new Set(states(...steps))).toEqual(new Set('.'));
});

test.each([8, 20])('an application that stops after %i hours each day is reported only on its first day', (hours) => {
  expect(states(...times(4, [hours * HOUR, BUSY], [DAY - hours * HOUR, {}])).match(/S+/g)).toHaveLength(1);
});

test.each<[string, Series, Series]>([
  ['all instances', {}, { [SHOP]: 200 }],
  ['half of the instances', { [SHOP]: 10 }, { [SHOP]: 100 }],
  ['an application that retries slowly', {}, { [SHOP]: 1 }],
  ['a log without the database', {}, { 'shop\t': 200 }],
])('a lockout lasts as long as its refusals: %s', (_, work, refusals) => {
  expect(states([1, BUSY], [3 * HOUR, work, refusals], [1, BUSY])).toMatch(/^\.{6}L+\.{6}$/);
});

const UNKNOWN_USER = '\tshop\t10.0.0.9\tuser\tpg1';
const NO_NAME = '\t\t10.0.0.9\ttls\tpg1';

test.each<[string, Series, RegExp]>([
  ['the same scanner is no lockout', { [NO_NAME]: 10 }, /^[.S]+$/],
  ['far more refusals are a lockout', { [NO_NAME]: 200 }, /L$/],
  ['refusals for another reason are a lockout', { [UNKNOWN_USER]: 10 }, /L$/],
])('when the work stops two days after a harmless scan, %s', (_, refusals, expected) => {
  const scan: Step = [10, BUSY, { [NO_NAME]: 10 }];
  expect(states([HOUR, BUSY], scan, [2 * DAY, BUSY], [5, {}, refusals])).toMatch(expected);
});

test('a lockout that looks like an earlier scan is still the clue of the silence', () => {
  const steps: Step[] = [
    [HOUR, BUSY],
    [20, BUSY, { [NO_NAME]: 10 }],
    [2 * HOUR, BUSY],
    [3, {}, { [NO_NAME]: 10 }],
  ];
  const slices = steps.flatMap(([minutes, work, refusals = {}]) =>
    Array.from({ length: 6 * minutes }, () => ({ work, refusals })),
  );
  const after = slices.reduce(
    (all, it, n) => withObservation(all, { ...it, at: 10_000 * n, hasTrouble: false }),
    NO_APPLICATIONS,
  );
  expect(silentApplications(after)).toMatchObject([{ refusal: NO_NAME }]);
});

test('the first refusals of a bad deploy do not excuse its lockout', () => {
  expect(states([HOUR, BUSY], [3, BUSY, { [NO_NAME]: 50 }], [5, {}, { [NO_NAME]: 50 }])).toMatch(/L$/);
});

test('refusals without any name count once the work has stopped for 40 s', () => {
  expect(states([1, BUSY], [3 * HOUR, {}, { [NO_NAME]: 200 }], [1, BUSY])).toMatch(/^\.{10}L+\.{6}$/);
  expect(states([HOUR, BUSY], [5, { [SHOP]: 2 }, { [NO_NAME]: 200 }])).not.toContain('L');
});

test.each<[string, Series, Series]>([
  ['an unknown user', {}, { [UNKNOWN_USER]: 200 }],
  ['an unknown user, while one old connection is kept alive', { [SHOP]: 0.1 }, { [UNKNOWN_USER]: 200 }],
  ['an unknown user on half of the instances', { [SHOP]: 100 }, { [UNKNOWN_USER]: 200 }],
  ['rare retries, while a worker keeps its connection', { [SHOP]: 5 }, { [SHOP]: 2 }],
  ['slow retries on half of the instances', { [SHOP]: 100 }, { [SHOP]: 10 }],
])('a busy application is locked out at once: %s', (_, work, refusals) => {
  expect(states([HOUR, { [SHOP]: 200 }], [5, work, refusals])).toMatch(/^\.+L{30}$/);
});

test.each<[string, Series, ...Step[]]>([
  ['a quiet night', {}, ...times(200, [1 / 6, { [SHOP]: 1 }], [1, {}]), [HOUR + 1, BUSY]],
  ["yesterday's deploy at the same time", {}, [HOUR, BUSY], [10, {}], [DAY - 10, BUSY]],
  ['an earlier forgotten job', { [SHOP]: 0.1 }, [HOUR, BUSY], [10, BUSY, { [SHOP]: 4 }], [5 * HOUR, BUSY]],
])('%s does not hide a lockout', (_, work, ...steps) => {
  const refusals = SHOP in work ? { [SHOP]: 4 } : { [UNKNOWN_USER]: 4 };
  expect(states(...steps, [3, work, refusals])).toMatch(/L{12}$/);
});

test.each([UNKNOWN_USER, NO_NAME])('refusals without a user count only if they begin with the stop (%#)', (key) => {
  expect(states([HOUR, BUSY], [2, {}], [10, {}, { [key]: 15 }])).toMatch(/L{60}$/);
  expect(states([HOUR, BUSY], [20, {}], [10, {}, { [key]: 15 }])).toMatch(/^\.+S+$/);
});

test('a forgotten job that comes back while the work falls by half is no lockout', () => {
  const job = { [SHOP]: 15 };
  expect(states([HOUR, BUSY], [10, BUSY, job], [2 * HOUR, BUSY], [10, { [SHOP]: 8 }, job])).not.toContain('L');
});

test('an hourly job that has just begun does not hide a lockout', () => {
  const hours = times(5, [20, { ...BUSY, [JOB]: 30 }], [40, BUSY]);
  expect(states(...hours, [5, { ...BUSY, [JOB]: 30 }], [3, { [JOB]: 30 }, { [SHOP]: 50 }])).toMatch(/L{18}$/);
});

test.each<[string, ...Step[]]>([
  ['a migration that has finished', [HOUR, BUSY], [3, { ...BUSY, [JOB]: 500 }], [HOUR, BUSY, { [UNKNOWN_USER]: 1 }]],
  [
    'an exporter',
    ...times(60, [5 / 6, BUSY], [1 / 6, { ...BUSY, [JOB]: 2 }]),
    ...times(60, [5 / 6, BUSY, { [UNKNOWN_USER]: 1 }], [1 / 6, { ...BUSY, [JOB]: 2 }]),
  ],
  [
    'a site with two pages a minute',
    ...times(60, [1 / 6, { [SHOP]: 1.5 }], [2 / 6, {}]),
    ...times(60, [1 / 6, { [SHOP]: 1.5 }, { [SHOP]: 2 }], [2 / 6, {}, { [SHOP]: 2 }]),
  ],
])('an old job does not lock out %s', (_, ...steps) => {
  expect(states(...steps)).not.toContain('L');
});

test('the refusals that Kornak 0.10 has found usual stay usual after the update', () => {
  const site = { key: SHOP, age: 50_000, usual_work: 0.5, last_work: 0.5, regularity: 0, streak: 0, slowed: 9 };
  const stored = APPLICATIONS.parse({ observed: 50_000, list: [{ ...site, usual_refusals: 0.2 }] });
  const oldJob = { 'shop\tshop\t10.0.0.9\tpassword\t': 2 };
  const visits = times(30, [1 / 6, { [SHOP]: 5 }, oldJob], [2, {}, oldJob]);
  expect(statesAfter(stored, ...visits)).not.toContain('L');
  expect(statesAfter(stored, [2, {}, { 'shop\tshop\t10.0.0.5\tpassword\t': 50 }])).toMatch(/^L+$/);
});

test('a new application whose first slice shows next to no work can be locked out', () => {
  expect(states([1 / 6, { [SHOP]: 0.1 }], [1, BUSY], [2, {}, { [NO_NAME]: 200 }])).toMatch(/L{8}$/);
});

test('an application that is off at weekends is reported once, and an outage at another time still is', () => {
  const weeks = times(2, [5 * DAY, BUSY], [2 * DAY, {}]);
  expect(states(...weeks, [2.5 * DAY, BUSY], [5, {}]).match(/S+/g)).toHaveLength(2);
});

test('the calls of a role count for the login that acts as it, until another login is seen', async () => {
  const logins = new ActingLogins();
  const calls = { [SHOP]: 20 };
  const second = 'shop_b\tshop';
  const unknown = logins.note(sessions(0, ['shop_b', 'shop', false]), calls, 0);
  await logins.read(() => Promise.resolve([{ ...unknown[0], roles: ['shop'] }]), unknown, 0);
  expect(logins.note([], calls, 1)).toEqual([]);
  expect(logins.byLogin(calls)).toEqual({ [second]: 20 });
  logins.note(sessions(0, ['shop_b', 'shop', false], ['shop', 'shop', false]), calls, 2);
  expect(logins.byLogin(calls)).toEqual({ [SHOP]: 10, [second]: 10 });
  logins.note(sessions(0, ['shop', 'shop', false]), calls, 3);
  expect(logins.byLogin(calls)).toEqual(calls);
});

const sessions = (commits: number, ...all: readonly (readonly [string, string, boolean])[]) =>
  all.map(([user, database, isOwn]) => ({ user, database, is_own: isOwn, commits }));

function workWith(calls: Series, ...more: readonly (readonly [string, string, boolean])[]) {
  const all = [['postgres', 'postgres', true] as const, ...more];
  const agent = { roles: ['postgres'], database: 'postgres' };
  return applicationWork({
    sessions: sessions(300, ...all),
    earlier: sessions(100, ...all),
    ms: 1e4,
    calls,
    previous: BUSY,
    agent,
  });
}

test("Kornak's checks, PgBouncer's lookups and a restore are no application's work", () => {
  const calls = { 'postgres\tpostgres': 20, [`${AUTH_USER}\tshop`]: 5, 'owner\tcopy': 90 };
  expect(workWith(calls, [AUTH_USER, 'shop', false], ['postgres', 'copy', true])).toEqual({
    work: {},
    ownTransactions: 250,
  });
});

test('an application is seen with short sessions, without pg_stat_statements, and as the superuser', () => {
  expect(workWith({ [SHOP]: 7 }).work).toEqual({ [SHOP]: 7 });
  expect(workWith({}, ['shop', 'shop', false]).work).toEqual({ [SHOP]: 20 });
  expect(workWith({}, ['postgres', 'postgres', false])).toEqual({
    work: { 'postgres\tpostgres': 20 },
    ownTransactions: 0,
  });
});

test('a dump does not hide an application with short sessions', () => {
  expect(workWith({ [SHOP]: 7 }, ['shop', 'shop', true]).work).toEqual({ [SHOP]: 7 });
});

test("one visit after a long pause does not make a forgotten job's refusals a lockout", () => {
  const visitor = { [SHOP]: 2 };
  const refused = { [SHOP]: 1 };
  const job = (minutes: number): Step[] => times(minutes, [5 / 6, {}], [1 / 6, {}, refused]);
  const site = times(30, [0.5, visitor], [3.5, {}]);
  expect(states(...site, [HOUR, {}], ...job(2 * HOUR), [0.5, visitor], [10, {}, refused])).not.toContain('L');
});
