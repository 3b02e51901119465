import { afterAll, expect, onTestFinished, test } from 'vitest';
import { ServerProbe } from '../../../src/postgres/observe/health/server-probe.ts';
import { localPlace } from '../../../src/postgres/access/sql/sql-places.ts';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';
import { eventually, realClock } from '../../support/real-clock.ts';

const bench = new PostgresBench();
afterAll(() => bench.close());

test('a server without free connections, even for superusers, counts as responsive for a minute', async () => {
  const a = await bench.primary('a', { ...SETTINGS, parameters: { ...SETTINGS.parameters, max_connections: 25 } });
  const { postmaster } = await a.observe();
  const isFull = (): Promise<boolean> =>
    a.connect().then(
      () => false,
      () => true,
    );
  await eventually('all are taken', isFull);
  let skippedMs = 0;
  const clock = { ...realClock, bootMs: () => realClock.bootMs() + skippedMs };
  const probe = new ServerProbe(clock, localPlace(a.options), () => postmaster);
  onTestFinished(() => probe.close());
  await eventually('it is turned away', () => probe.health().refusal !== undefined);
  expect(probe.health().refusal).toContain('too many');
  const first = probe.health();
  expect(first.answeredMs).toBeDefined();
  skippedMs = 61_000;
  await eventually('it is turned away again', () => probe.health() !== first);
  expect(probe.health().answeredMs).toBe(first.answeredMs);
  probe.noteAnswer();
  await eventually('the minute starts again', () => probe.health().answeredMs !== first.answeredMs);
});
