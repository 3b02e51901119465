import { afterAll, expect, test } from 'vitest';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';
import { eventually } from '../../support/real-clock.ts';

const bench = new PostgresBench();
afterAll(() => bench.close());

test('an inspection distinguishes a running, a frozen and a stopped server', async () => {
  const a = await bench.primary('a');
  const b = await bench.member('b');
  const inspect = (budgetMs = 5_000) => b.server.inspect(a.asTarget(undefined).upstream, budgetMs);
  expect(await inspect()).toEqual({ kind: 'running', syncNames: '', synchronousCommit: 'on' });

  const parameters = { ...SETTINGS.parameters, synchronous_commit: 'local' };
  await a.server.applySettings({ ...SETTINGS, parameters, syncNames: 'ANY 1 (b,c)' }, 5_000);
  await eventually('the settings are in effect', async () => (await a.primaryStatus()).sync.names !== '');
  expect(await inspect()).toEqual({ kind: 'running', syncNames: 'ANY 1 (b,c)', synchronousCommit: 'local' });

  const { postmaster } = await a.observe();
  if (postmaster === undefined) throw new Error('PostgreSQL is not running');
  process.kill(postmaster.pid, 'SIGSTOP');
  expect(await inspect(200)).toMatchObject({ kind: 'unknown' });

  await a.server.kill(5_000);
  expect(await inspect()).toEqual({ kind: 'down' });
});
