// The exceptions that the checkers allow, and their limits. An exception that is too broad would hide real violations.
import { describe, expect, test } from 'vitest';
import { Checker } from '../../sim/check/checker.ts';
import { type Fencers, GuardWatch } from '../../sim/check/guard-watch.ts';
import { Ledger, type Term } from '../../sim/check/ledger.ts';
import { LossCheck } from '../../sim/check/loss.ts';
import { PauseCheck } from '../../sim/check/pause-check.ts';
import { keysBelow } from '../../src/core/layout/keys.ts';
import { emptyDisk, newFiles } from '../../sim/database/disk.ts';
import { cutAt, Forest, type WalEnd } from '../../sim/database/wal.ts';
import type { PgHost } from '../../sim/database/world.ts';
import { optionsOf } from '../../sim/swarm.ts';
import { Agenda } from '../../sim/time/agenda.ts';
import { Chance } from '../../sim/time/chance.ts';
import { Machine } from '../../sim/time/machine.ts';

const SETTINGS = { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: true };
const keys = keysBelow('/service/sim/');
const agenda = new Agenda();
const written = new Forest().root(1, 10_000);

function hostWith(name: string, log: WalEnd | undefined, unfinished?: 'clone'): PgHost {
  const disk = { ...emptyDisk(), files: log && newFiles('7', log, SETTINGS), unfinished };
  return { name, machine: new Machine(name, agenda, new Chance(1), 1), disk, server: undefined, orphans: undefined };
}

function ledgerWith(values: Readonly<Record<string, string>>): Ledger {
  const ledger = new Ledger(keys, new Map(), () => 1);
  for (const [key, value] of Object.entries(values)) {
    const keyValue = { key, value, createRevision: 7, modRevision: 7, leaseId: undefined };
    ledger.note({ revision: 7, events: [{ kind: 'put', keyValue }], txn: undefined }, 0);
  }
  return ledger;
}

describe('I6: a voter without an acknowledged commit', () => {
  test.each([
    { voter: 'has an empty directory', bob: hostWith('bob', undefined), broken: undefined },
    { voter: 'has started a clone', bob: hostWith('bob', undefined, 'clone'), broken: 'I6' },
    { voter: 'has older data', bob: hostWith('bob', cutAt(written, 9_000)), broken: 'I6' },
    { voter: 'has the commit', bob: hostWith('bob', written), broken: undefined },
  ])('$voter: violates $broken', ({ bob, broken }) => {
    const ada = hostWith('ada', written);
    const ledger = ledgerWith({
      [keys.config]: '{"synchronous_mode":true}',
      [keys.leader]: 'ada',
      [keys.sync]: '{"leader":"ada","sync_standby":"bob"}',
    });
    const hosts = new Map([ada, bob].map((host) => [host.name, host]));
    const checker = new Checker({ agenda, ledger, options: optionsOf(1) }, hosts, () => undefined);
    checker.acknowledged(ada, written, 0);
    expect(checker.violation?.invariant).toBe(broken);
  });
});

describe('I3: a promotion behind the published position', () => {
  const term = ledgerWith({ [keys.leader]: 'bob' }).current as Term;

  function judged(fromLsn: number, givenUpFromLsn?: number): string | undefined {
    const losses = new LossCheck({ maximumLagBytes: 1_000, primaryStartTimeoutMs: 0 });
    losses.reported(hostWith('ada', written), written.lsn);
    if (givenUpFromLsn !== undefined) losses.gaveUp(cutAt(written, givenUpFromLsn));
    const from = cutAt(written, fromLsn);
    const host = hostWith('bob', from);
    return losses.judge({
      host,
      from,
      term,
      previous: undefined,
      agentStartedAtMs: 0,
      isPreviousBack: false,
      nowMs: 0,
    });
  }

  test('may lose the allowed lag and not one byte more', () => {
    expect(judged(9_000)).toBeUndefined();
    expect(judged(8_999)).toContain('without the last 1001 bytes');
  });

  test('is not charged for WAL lost in a manual failover, only for earlier WAL', () => {
    expect(judged(4_000, 5_000)).toBeUndefined();
    expect(judged(3_999, 5_000)).toContain('without the last 1001 bytes');
  });
});

describe('I9: the leader lock acquired in maintenance mode by a member whose server is down', () => {
  test.each([
    { who: 'was an unguarded primary', marked: 'bob', broken: [] },
    { who: 'has no maintenance marker', marked: 'ada', broken: ['I9'] },
  ])('$who: violates $broken', ({ marked, broken }) => {
    const ledger = ledgerWith({ [keys.config]: '{"pause":true}', [keys.unguarded(marked)]: '{"reign":3}' });
    const failed: string[] = [];
    const check = new PauseCheck({
      ledger: () => ledger,
      nowMs: () => 0,
      hosts: new Map([['bob', hostWith('bob', written)]]),
      guardOf: () => 'disarmed',
      isSettled: () => true,
      fail: (invariant) => failed.push(invariant),
    });
    const keyValue = { key: keys.leader, value: 'bob', createRevision: 8, modRevision: 8, leaseId: undefined };
    check.checkTerm({ revision: 8, events: [{ kind: 'put', keyValue }], txn: undefined });
    expect(failed).toEqual(broken);
  });
});

describe('I9: a primary that its agent fences in maintenance mode (soak seed 113178)', () => {
  test.each([
    { guard: 'has been stopped since before the pause', isDown: true, kind: 'armed', isHeldAgainstIt: false },
    { guard: 'was disarmed for the pause and is stopped now', isDown: true, kind: 'disarmed', isHeldAgainstIt: true },
    { guard: 'is running and was left armed', isDown: false, kind: 'armed', isHeldAgainstIt: true },
  ])('the guard $guard, counts as a violation: $isHeldAgainstIt', ({ isDown, kind, isHeldAgainstIt }) => {
    const fencers = {
      guard: { process: { isDown: () => isDown }, state: () => ({ kind }) },
      agent: { process: { isDown: () => false } },
      machine: hostWith('bob', written).machine,
    } as Fencers;
    expect(
      new GuardWatch(
        () => fencers,
        () => 60_000,
      ).isSettled('bob', 3_000),
    ).toBe(isHeldAgainstIt);
  });
});
