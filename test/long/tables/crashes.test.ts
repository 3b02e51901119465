// Background statements that crash a real server, with the agent's reading of its log.
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { BackgroundWork } from '../../../src/features/background-work.ts';
import { sqlOn } from '../../../src/features/host/run-sql.ts';
import { until } from '../../../src/local/wait.ts';
import { CrashWatch } from '../../../src/postgres/observe/health/crash-watch.ts';
import { readCrashes } from '../../../src/postgres/observe/health/crash-record.ts';
import { localPlace } from '../../../src/postgres/access/sql/sql-places.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { crashBreaker } from '../../support/crash-breaker.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';

const WITHIN_MS = 30_000;
const settings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, restart_after_crash: 'on' } };
const bench = new PostgresBench();
let a: PostgresMember;

beforeAll(async () => {
  a = await bench.member('a');
  await a.done({ kind: 'bootstrap', settings });
  await a.done({ kind: 'startPrimary', settings });
  await a.sql(`create function public.crash(int) returns int language internal strict as 'textlen'`);
});
afterAll(() => bench.close());

it('suspends the statement that has crashed, and not one that ran beside it', async () => {
  const watch = new CrashWatch({
    ...a.options,
    clock: PROCESS_CLOCK,
    log: { log: () => undefined },
    fencedMs: () => undefined,
  });
  await watch.check();
  const { breaker } = crashBreaker({ crashes: () => watch.check().then(() => readCrashes(a.options.stateDir)) });
  const sql = sqlOn(localPlace(a.options), 'test');
  const run = (work: BackgroundWork, text: string) =>
    breaker.run(work, () => sql({ timeoutMs: WITHIN_MS }, (query) => query(text))).catch((error: unknown) => error);
  const bystander = run({ task: 'waiting' }, 'select pg_sleep(30)');
  await until(
    'it waits',
    async () => (await a.sql(`select from pg_stat_activity where wait_event = 'PgSleep'`)).length === 1,
  );
  expect(await run({ task: 'crashing' }, 'select public.crash(1)')).toMatchObject({ backend: { isLost: true } });
  expect(await bystander).toMatchObject({ backend: { isLost: false } });
  await until('it is suspended', () => breaker.list()?.length === 1, WITHIN_MS);
  await until('the other runs again', async () => Array.isArray(await run({ task: 'waiting' }, 'select')), WITHIN_MS);
  expect(await run({ task: 'crashing' }, 'select public.crash(1)')).toMatchObject({ problem: { code: 'KN0022' } });
  expect(await readCrashes(a.options.stateDir)).toHaveLength(1);
});
