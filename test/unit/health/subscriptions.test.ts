import { expect, test } from 'vitest';
import {
  type SubscriptionReading,
  SubscriptionWatch,
} from '../../../src/features/health/facts/failing-subscriptions.ts';
import { errorsIn } from '../../../src/features/health/facts/subscription-errors.ts';

const HEALTHY: SubscriptionReading = {
  oid: 16_400,
  name: 'feed',
  database: 'shop',
  is_enabled: true,
  disables_on_error: false,
  pid: 7,
  position: '0/1',
  apply_errors: 9,
  copy_errors: 9,
};

/** The first and the last minute of three hours in which it is reported, with a reading every 30 s. */
async function reported(at: (minute: number) => Partial<SubscriptionReading>): Promise<readonly number[]> {
  const watch = new SubscriptionWatch();
  const minutes = [] as number[];
  for (let minute = 0; minute <= 180; minute += 0.5) {
    const found = await watch.note([{ ...HEALTHY, ...at(minute) }], 60_000 * minute, () => Promise.resolve(new Map()));
    if (found?.length === 1) minutes.push(minute);
  }
  const first = minutes[0] ?? 0;
  const last = minutes.at(-1) ?? 0;
  expect(minutes.length).toBe(minutes.length && 2 * (last - first) + 1);
  return minutes.length === 0 ? [] : [first, last];
}

test.each<[string, (minute: number) => Partial<SubscriptionReading>, readonly number[]]>([
  ['is idle, with old errors', () => ({}), []],
  ['was disabled by a person', (m) => (m > 5 ? { is_enabled: false, disables_on_error: true, pid: null } : {}), []],
  ['was altered', (m) => ({ pid: m < 5 ? 7 : 8 }), []],
  [
    'loses its connection now and then',
    (m) => ({ apply_errors: Math.floor(m / 5), position: `0/${Math.floor(m)}` }),
    [],
  ],
  [
    'fails until it is repaired',
    (m) => (m < 10 ? { apply_errors: 12 * m } : { apply_errors: 120, position: '0/2' }),
    [1, 9.5],
  ],
  ['needs ten minutes to fail', (m) => ({ apply_errors: Math.floor(m / 10) }), [30, 180]],
  ['cannot connect for a while, and then has nothing to apply', (m) => ({ pid: m < 10 ? null : 7 }), [1.5, 10.5]],
  ['cannot copy one table, and applies the others', (m) => ({ copy_errors: 12 * m, position: `0/${m}` }), [1, 180]],
  [
    'was disabled by an error, and enabled again',
    (m) => ({ disables_on_error: true, is_enabled: m < 5 || m > 20, apply_errors: Number(m >= 5) }),
    [5, 20],
  ],
])('a subscription that %s', async (_, at, minutes) => {
  expect(await reported(at)).toEqual(minutes);
});

test("each subscription gets its own worker's error, without values", () => {
  const log = `[71] LOG:  logical replication apply worker for subscription "other" has started
[71] ERROR:  invalid input syntax for type integer: "secret"
[72] ERROR:  duplicate key value violates unique constraint "orders_pkey"
[72] DETAIL:  Key (id)=(secret) already exists.
[72] CONTEXT:  processing remote data for replication origin "pg_16400" during message type "INSERT"
[172] ERROR:  division by zero
[5] LOG:  background worker "logical replication worker" (PID 71) exited with exit code 1
[5] LOG:  background worker "logical replication apply worker" (PID 72) exited with exit code 1`;
  expect(Object.fromEntries(errorsIn(log, 'stderr', [HEALTHY, { oid: 1_640, name: 'other' }]))).toEqual({
    1640: 'invalid input syntax for type integer',
    16400: 'duplicate key value violates unique constraint "orders_pkey"',
  });
});

test.each([
  ['customer secret is over the limit', "its error may quote data, so see PostgreSQL's log"],
  ['ungültige Eingabesyntax für Typ integer: »secret«', "its error may quote data, so see PostgreSQL's log"],
  ['"secret" is out of range for type real', 'out of range'],
  [
    'could not connect to the publisher: connection to server at "secret" (::1), port 5432 failed: FATAL:  password authentication failed for user "secret"',
    'could not connect to the publisher: password authentication failed',
  ],
  ['temporary file size exceeds "temp_file_limit" (100kB)', 'temporary file size exceeds "temp_file_limit" (100kB)'],
  [
    'logical replication target relation "public.t" is missing replicated columns: "a", "b"',
    'logical replication target relation "public.t" is missing replicated columns: "a", "b"',
  ],
])('an alert has only the known parts of: %s', (error, shown) => {
  const log = `[71] ERROR:  ${error}\n[5] LOG:  background worker "logical replication worker" (PID 71) exited with exit code 1`;
  expect(errorsIn(log, 'stderr', [HEALTHY]).get(HEALTHY.oid)).toBe(shown);
});
