// Which standbys a commit waits for, and how a forced checkpoint delays that (F3 in test/tables/safety-findings.md).
import { beforeEach, describe, expect, test } from 'vitest';
import { Checkpointer } from '../../sim/database/checkpointer.ts';
import { confirmedBy, syncNamesFromText } from '../../sim/database/sync-names.ts';
import { SyncWait } from '../../sim/database/sync-wait.ts';
import { Agenda } from '../../sim/time/agenda.ts';
import { Chance } from '../../sim/time/chance.ts';
import { Machine } from '../../sim/time/machine.ts';
import { Process } from '../../sim/time/process.ts';

const standby = (name: string, flushedLsn: number) => ({ name, flushedLsn });

describe('synchronous_standby_names', () => {
  test.each([
    ['', [], true],
    ['bob', [standby('bob', 10)], true],
    ['bob', [standby('cyd', 10)], false],
    ['2 (bob,"cyd-3")', [standby('bob', 10), standby('cyd-3', 10)], true],
    ['2 (bob,"cyd-3")', [standby('bob', 10), standby('cyd-3', 9)], false],
    ['FIRST 1 (bob,cyd)', [standby('cyd', 10), standby('bob', 9)], false],
    ['FIRST 1 (bob,cyd)', [standby('cyd', 10)], true],
    ['ANY 1 (bob,cyd)', [standby('cyd', 10), standby('bob', 9)], true],
  ])('%s with %j', (text, streaming, isDone) => {
    const names = syncNamesFromText(text);
    expect(names === undefined || confirmedBy(names, streaming) >= 10).toBe(isDone);
  });
});

describe('a commit', () => {
  let agenda: Agenda;
  let sync: SyncWait;
  let done: number;

  beforeEach(() => {
    agenda = new Agenda();
    const process = new Process(new Machine('ada', agenda, new Chance(1), 1));
    sync = new SyncWait(process, undefined, () => []);
    done = 0;
  });

  const commit = (lsn = 10) => sync.wait(lsn, () => (done += 1));
  const pass = (lengthMs: number) => {
    const untilMs = agenda.nowMs + lengthMs;
    agenda.after(lengthMs, () => undefined);
    while (agenda.step(untilMs));
  };

  test('does not wait until the checkpointer has read synchronous_standby_names', () => {
    sync.checkpointer.force(2000);
    sync.reload('bob');
    pass(1000);
    expect(sync.isProven()).toBe(false);
    commit();
    expect(done).toBe(1);
    pass(1500);
    expect(sync.isProven()).toBe(true);
    commit();
    expect(done).toBe(1);
  });

  test.each([true, false])('begins to wait during a spread checkpoint (wait event: %s)', (hasWaitEvent) => {
    sync.checkpointer = new Checkpointer(agenda, { syncMs: 500, hasWaitEvent });
    pass(10_000);
    sync.reload('bob');
    expect(sync.isProven()).toBe(false);
    pass(200);
    commit();
    expect([done, sync.isProven()]).toEqual([0, hasWaitEvent]);
  });

  test('is released according to the setting that the walsender last read', () => {
    const walsender = (name: string) => ({
      name,
      state: 'streaming' as const,
      flushedLsn: 0,
      names: syncNamesFromText('ANY 1 (bob,cyd)'),
      hasRead: true,
    });
    const bob = walsender('bob');
    const cyd = walsender('cyd');
    const process = new Process(new Machine('ada', agenda, new Chance(1), 1));
    sync = new SyncWait(
      process,
      'ANY 1 (bob,cyd)',
      () => [bob, cyd],
      () => 500,
    );
    sync.reload('ANY 2 (bob,cyd)');
    pass(100);
    expect([sync.isProven(), bob.hasRead]).toEqual([true, false]);
    commit();
    bob.flushedLsn = 10;
    sync.release(bob);
    expect(done).toBe(1);
    pass(500);
    expect(bob.hasRead).toBe(true);
    commit(20);
    bob.flushedLsn = 20;
    sync.release(bob);
    expect(done).toBe(1);
    cyd.flushedLsn = 20;
    sync.release(cyd);
    expect(done).toBe(2);
  });

  test('counts as wrongly confirmed only below a position that the primary had not written', () => {
    const names = syncNamesFromText('bob');
    const bob = { name: 'bob', state: 'streaming' as const, flushedLsn: 10, names, hasRead: true };
    const process = new Process(new Machine('ada', agenda, new Chance(1), 1));
    sync = new SyncWait(process, 'bob', () => [bob]);
    sync.writtenLsn = () => 10;
    sync.release(bob);
    expect(sync.confirmedAheadLsn).toBe(0);
    bob.flushedLsn = 30;
    sync.release(bob);
    expect(sync.confirmedAheadLsn).toBe(30);
  });

  test('is released when the checkpointer reads an empty synchronous_standby_names', () => {
    sync.reload('bob');
    pass(50);
    commit();
    sync.reload('');
    expect(done).toBe(0);
    pass(50);
    expect(done).toBe(1);
  });
});
