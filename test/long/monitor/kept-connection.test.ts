import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import { KeptConnection } from '../../../src/features/host/kept-connection.ts';
import { until } from '../../../src/local/wait.ts';
import { localPlace } from '../../../src/postgres/access/sql/sql-places.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { realClock } from '../../support/real-clock.ts';

const settings = {
  ...SETTINGS,
  parameters: { ...SETTINGS.parameters, max_connections: '30', superuser_reserved_connections: '15' },
};
const bench = new PostgresBench();
const kept = new KeptConnection();
let member: PostgresMember;

beforeAll(async () => {
  member = await bench.member('a');
  await member.done({ kind: 'bootstrap', settings });
  await member.done({ kind: 'startPrimary', settings });
});
afterEach(() => kept.close());
afterAll(() => bench.close());

function backend(sleepS = 0, timeoutMs = 5_000): Promise<string | undefined> {
  const deadline = deadlineIn(realClock, timeoutMs);
  const text = `SELECT pg_backend_pid()::text AS pid, pg_sleep(${sleepS})`;
  return kept.use(localPlace(member.options), deadline, (sql) => sql.value(text, 'pid', deadline));
}

test('readings share one backend, and do not wait for each other', async () => {
  const first = await backend();
  const [slow, other] = await Promise.all([backend(0.3), backend()]);
  expect(slow).toBe(first);
  expect(other).not.toBe(first);
  await expect
    .poll(() => member.sql("SELECT FROM pg_stat_activity WHERE application_name = 'Kornak monitor'"))
    .toHaveLength(1);
});

test('a backend that is late or was terminated is replaced', async () => {
  const first = await backend();
  await expect(backend(1, 100)).rejects.toThrow('timed out');
  const second = await backend();
  await member.sql(`SELECT pg_terminate_backend(${second})`);
  await until(
    'it has ended',
    async () => (await member.sql(`SELECT FROM pg_stat_get_activity(${second})`)).length === 0,
  );
  expect(new Set([first, second, await backend()]).size).toBe(3);
});

test('a reserved connection is given back', async () => {
  for (const client of await Promise.all(Array.from({ length: 15 }, () => member.connect())))
    onTestFinished(() => client.end());
  expect(await backend()).not.toBe(await backend());
});
