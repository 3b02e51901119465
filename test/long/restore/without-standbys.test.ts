// A cluster that requires a standby is restored while both standbys are gone. Its application can write at once, also after the undo.
import { expect, test } from 'vitest';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { ctl, now, orderCount, restore, withBaseBackup } from '../../support/restores.ts';

const WAITING = "select from pg_stat_activity where wait_event = 'SyncRep'";
const WITHIN_MS = 120_000;

/** Stops the standbys, and leaves a commit that waits although the leader knows that they are gone. */
async function expectCommitToWaitWithout(standbys: readonly TestMember[], primary: TestMember): Promise<void> {
  const reports = async (): Promise<number> => (await primary.log()).split('KN8501').length;
  const before = await reports();
  for (const standby of standbys) {
    standby.signal('SIGTERM');
    await standby.exited();
  }
  await until('the leader reports that commits wait', async () => (await reports()) > before, WITHIN_MS);
  primary.sql('insert into notes values (0)').catch(() => undefined);
  await until('a commit waits', async () => (await primary.sql(WAITING)).length > 0, WITHIN_MS);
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
  await expectCommitToWaitWithout(standbys, leader);

  const { plan, result } = await restore(leader, ...source, '--to-time', target);
  for (const notes of [plan.notes, result.notes])
    expect(notes).toContain('Commits have one copy until a standby streams.');
  expect(await orderCount(leader)).toBe(1000);
  await leader.sql('insert into notes values (1)');

  expect(await ctl(leader, 'restore', '--undo', '--force')).toContain('Commits have one copy');
  expect(await orderCount(leader)).toBe('no table');
  await leader.sql('insert into notes values (2)');

  const returning = standbys.slice(0, 1);
  for (const standby of returning) standby.start();
  await cluster.synchronous(1, WITHIN_MS);
  await expectCommitToWaitWithout(returning, leader);
});
