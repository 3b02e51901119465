import { expect, onTestFinished, test } from 'vitest';
import { ServerProbe } from '../../../src/postgres/observe/health/server-probe.ts';
import { readProcess } from '../../../src/system/process-table.ts';
import { eventually, realClock } from '../../support/real-clock.ts';

test('a postmaster that does not listen is reported only from its second probe', async () => {
  const rounds = [];
  const after = (delayMs, fire) => {
    if (delayMs > 2_000) return realClock.after(delayMs, fire);
    rounds.push(fire);
    return () => undefined;
  };
  const place = { host: '/nonexistent', port: 5432, database: 'postgres', login: { username: 'postgres' } };
  const probe = new ServerProbe({ ...realClock, after }, place, () => readProcess(process.pid));
  onTestFinished(() => probe.close());
  const refusalAfterRound = async () => {
    rounds.pop()();
    await eventually('the next round is scheduled', () => rounds.length === 1);
    return probe.health().refusal;
  };
  expect(await refusalAfterRound()).toBeUndefined();
  expect(await refusalAfterRound()).toContain('/nonexistent');
});
