import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { isRestoredLikeLeader } from '../../../src/agent/restored-replica.ts';
import { assertNoPendingRestore, finishRestore } from '../../../src/postgres/access/conf/pending-restore.ts';
import { at, control, leaderKey, member, view } from '../../support/core-builders.ts';

const local = control({ state: 'shut down in recovery', minRecoveryEndTimeline: 1, minRecoveryEndLsn: at(5000) });
const forkAt = (lsn: number, reason = 'before 2027-01-01 10:00:00+00', timeline = 1) => ({
  history: { value: [{ timeline, lsn: at(lsn), reason }], revision: 20 },
});
const led = { leader: leaderKey('b'), members: [member('b', { role: 'primary', timeline: 2 })], ...forkAt(5000) };

test('a replica that stopped where the leader did may follow it', () => {
  expect(isRestoredLikeLeader(local, view(led), 'a')).toBe(true);
});

test("the agent's own promotion of the restored leader is allowed for, but no later one", () => {
  const followsAfter = (promotions: number) => {
    const later = Array.from({ length: promotions }, (_, index) =>
      forkAt(6000, 'no recovery target specified', 2 + index),
    );
    const value = [forkAt(5000), ...later].flatMap(({ history }) => history.value);
    const members = [member('b', { role: 'primary', timeline: 2 + promotions })];
    return isRestoredLikeLeader(local, view({ ...led, members, history: { value, revision: 20 } }), 'a');
  };
  expect([1, 2].map(followsAfter)).toEqual([true, false]);
});

test.each([
  ['stopped earlier than the leader', forkAt(5008)],
  ['stopped later than the leader', forkAt(4992)],
  ['is on another timeline', forkAt(5000, undefined, 2)],
  ['ran out of WAL at a failover', forkAt(5000, 'no recovery target specified')],
  [
    'stopped at an earlier fork',
    {
      members: [member('b', { role: 'primary', timeline: 3 })],
      history: {
        value: [forkAt(5000), forkAt(6000, undefined, 2)].flatMap(({ history }) => history.value),
        revision: 20,
      },
    },
  ],
  [
    "finds an earlier leader's history",
    { leader: leaderKey('b', 30), members: [member('b', { role: 'primary', timeline: 3 })] },
  ],
  ['finds no leader', { leader: undefined }],
  ['belongs to another cluster', { initialize: { value: '1', revision: 3 } }],
])('a restore that %s keeps its target', (_, more) => {
  expect(isRestoredLikeLeader(local, view({ ...led, ...more }), 'a')).toBe(false);
});

test('finishing a restore removes only the targets, and leaves a standby', async () => {
  const dataDir = mkdtempSync(`${tmpdir()}/kornak-test-`);
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  writeFileSync(`${dataDir}/recovery.signal`, '');
  writeFileSync(`${dataDir}/postgresql.auto.conf`, "recovery_target_name = 'x'\nwork_mem = '8MB'\n");
  await finishRestore({ dataDir, runAs: undefined });
  await assertNoPendingRestore({ dataDir });
  expect(readdirSync(dataDir)).toEqual(['postgresql.auto.conf', 'standby.signal']);
  expect(readFileSync(`${dataDir}/postgresql.auto.conf`, 'utf8')).toBe("work_mem = '8MB'\n");
});
