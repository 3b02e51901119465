// A cluster that requires a standby is restored while both standbys are gone. Its application can write at once, also after the undo.
import { expect, test } from 'vitest';
import type { TestMember } from '../../support/kornak-cluster.ts';
import { ctl, now, orderCount, restore, withBaseBackup } from '../../support/restores.ts';

const WAITING = "select count(*)::int as count from pg_stat_activity where wait_event = 'SyncRep'";
const NAMES = "select current_setting('synchronous_standby_names') as names";
const PATIENCE = { timeout: 60_000, interval: 200 };

async function standbyNames(primary: TestMember): Promise<unknown> {
  return (await primary.sql(NAMES))[0]?.['names'];
}

/** Leaves a commit that waits for a standby. */
async function expectCommitToWait(primary: TestMember): Promise<void> {
  primary.sql('insert into notes values (0)').catch(() => undefined);
  await expect.poll(() => primary.sql(WAITING), PATIENCE).toEqual([{ count: 1 }]);
}

test('a restore and its undo accept commits without a standby, until one is back', async () => {
  const dcs = { synchronous_mode: true, kornak: { require_standby: true } };
  const { cluster, leader, source } = await withBaseBackup(
    { members: ['a', 'b', 'c'], dcs },
    'create table notes (n int)',
  );
  await cluster.synchronous();
  const target = await now(leader);
  await leader.sql('drop table orders');
  const standbys = cluster.members.filter((member) => member !== leader);
  for (const standby of standbys) await standby.stop();
  await expect.poll(() => standbyNames(leader), PATIENCE).not.toBe('');
  await expectCommitToWait(leader);

  const { plan, result } = await restore(leader, ...source, '--to-time', target);
  for (const notes of [plan.notes, result.notes])
    expect(notes).toContain('Commits have one copy until a standby streams.');
  expect(await orderCount(leader)).toBe(1000);
  await leader.sql('insert into notes values (1)');

  expect(await ctl(leader, 'restore', '--undo', '--force')).toContain('Commits have one copy');
  expect(await orderCount(leader)).toBe('no table');
  await leader.sql('insert into notes values (2)');

  const [returning] = standbys;
  returning?.start();
  await expect.poll(() => standbyNames(leader), PATIENCE).toContain(returning?.name);
  await cluster.synchronous();
  await returning?.stop();
  await expect.poll(() => standbyNames(leader), PATIENCE).not.toContain(returning?.name);
  await expectCommitToWait(leader);
});
