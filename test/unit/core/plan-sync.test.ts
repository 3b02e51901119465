import { describe, expect, test } from 'vitest';
import type { Sender } from '../../../src/core/model/local-postgres.ts';
import { planSync } from '../../../src/core/sync/plan-sync.ts';
import type { SyncInput } from '../../../src/core/sync/sync-move.ts';
import { streaming, syncInput } from '../../support/sync-input.ts';
import { at, primaryStatus, sender, syncOf } from '../../support/core-builders.ts';

const input = (more: Partial<SyncInput> = {}): SyncInput => syncInput({ primary: streaming(''), ...more });

describe('adding a synchronous standby', () => {
  test('enabling synchronous mode lists no standby in /sync yet', () => {
    expect(planSync(input({ sync: { value: syncOf(undefined), revision: 0 } }))?.writeSync).toEqual(syncOf('a'));
  });
  test('synchronous_standby_names changes first', () => {
    const move = planSync(input());
    expect(move).toMatchObject({ setNames: 'b', mark: null });
    expect(move?.writeSync).toBeUndefined();
  });
  test('the first standby is not added during a forced checkpoint', () => {
    const move = planSync(input({ checkpointRuns: true }));
    expect(move?.setNames).toBeUndefined();
    expect(move?.writeSync).toBeUndefined();
  });
  test('no mark is taken until the checkpointer has read the setting', () => {
    const primary = streaming('b', 'b');
    const move = planSync(input({ primary: { ...primary, sync: { ...primary.sync, checkpointerAgrees: false } } }));
    expect(move?.mark).toBeUndefined();
    expect(move?.writeSync).toBeUndefined();
  });
  test('no mark is taken until every walsender has the new names', () => {
    expect(planSync(input({ primary: streaming('b', 'c') }))?.mark).toBeUndefined();
    expect(planSync(input({ primary: streaming('b') }))?.mark).toBeUndefined();
  });
  describe('no mark is taken until every walsender has reloaded, even if its priority is unchanged', () => {
    const late = (name: string, more: Partial<Sender> = {}) => {
      const primary = streaming('b', 'b');
      const senders = primary.senders.map((row) =>
        row.name === name ? { ...row, hasReadSettings: false, ...more } : row,
      );
      return planSync(input({ primary: { ...primary, senders }, slotOf: () => undefined }));
    };
    test.each(['b', 'c'])('%s is waited for by name', (name) => {
      expect(late(name)).toEqual({
        why: `waiting for the walsender of ${name} to load synchronous_standby_names = b`,
        isUnread: true,
      });
    });
    test('a walsender that is still catching up is not waited for', () => {
      expect(late('c', { state: 'catchup' })?.mark).toEqual({ names: 'b', lsn: at(1000) });
    });
    test('an unlisted walsender without a slot is not waited for', () => {
      expect(late('c', { slot: undefined })?.mark).toEqual({ names: 'b', lsn: at(1000) });
    });
    test('a listed walsender is waited for even without a slot', () => {
      expect(late('b', { slot: undefined })?.why).toContain('the walsender of b');
    });
    test('in quorum mode a lower quorum waits for it', () => {
      const raised = streaming('ANY 2 (b,c)', 'b', 'c');
      const one = (hasReadSettings: boolean) => ({
        ...raised,
        senders: raised.senders.map((row) => ({ ...row, hasReadSettings: row.name === 'b' || hasReadSettings })),
      });
      const state = { mode: 'quorum' as const, count: 2, sync: { value: syncOf('a', ['b', 'c'], 1), revision: 7 } };
      expect(planSync(input({ ...state, primary: one(false) }))).toEqual({
        why: 'waiting for the walsender of c to load synchronous_standby_names = ANY 2 (b,c)',
        isUnread: true,
      });
      expect(planSync(input({ ...state, primary: one(true) }))?.mark).toEqual({ names: 'ANY 2 (b,c)', lsn: at(1000) });
    });
  });
  test('the mark is the flush position when the setting takes effect', () => {
    expect(planSync(input({ primary: streaming('b', 'b') }))?.mark).toEqual({ names: 'b', lsn: at(1000) });
  });
  test('a mark for another setting is ignored', () => {
    expect(
      planSync(input({ primary: streaming('b', 'b'), mark: { names: 'c', lsn: at(1) } }))?.writeSync,
    ).toBeUndefined();
  });
  test('a standby that has not passed the mark is not added to /sync', () => {
    expect(
      planSync(input({ primary: streaming('b', 'b'), mark: { names: 'b', lsn: at(1001) } }))?.writeSync,
    ).toBeUndefined();
  });
  test('a standby that has passed the mark is added to /sync', () => {
    expect(planSync(input({ primary: streaming('b', 'b'), mark: { names: 'b', lsn: at(1000) } }))?.writeSync).toEqual(
      syncOf('a', ['b']),
    );
  });
  test('a connection through another slot does not count', () => {
    const primary = primaryStatus({ senders: [sender('b', { slot: 'x' }), sender('c', { slot: undefined })] });
    expect(planSync(input({ primary }))).toBeUndefined();
  });
});

describe('removing a synchronous standby', () => {
  const both = { sync: { value: syncOf('a', ['b', 'c']), revision: 7 }, count: 2 };
  test('/sync first, then PostgreSQL', () => {
    const primary = { ...streaming('2 (b,c)', 'b', 'c'), senders: [sender('b', { syncPriority: 1 })] };
    expect(planSync(input({ ...both, primary }))).toMatchObject({ writeSync: syncOf('a', ['b']), setNames: 'b' });
  });
  test('a setting that was reverted manually removes the voters', () => {
    expect(planSync(input({ ...both, primary: streaming('') }))?.writeSync).toEqual(syncOf('a', []));
    expect(planSync(input({ ...both, primary: streaming('ANY 1 (b,c)') }))?.writeSync).toEqual(syncOf('a', []));
    expect(planSync(input({ ...both, primary: streaming('FIRST 1 (b,c)') }))?.writeSync).toEqual(syncOf('a', []));
  });
  test('with no standby left, commits do not wait, or wait for the placeholder in strict mode', () => {
    const primary = { ...streaming('2 (b,c)'), senders: [] };
    expect(planSync(input({ ...both, primary }))).toMatchObject({ writeSync: syncOf('a', []), setNames: null });
    const alone = { ...both, sync: { value: syncOf('a'), revision: 7 } };
    expect(planSync(input({ ...alone, primary, strict: true }))?.setNames).toContain('placeholder');
  });
  test('disabling synchronous mode deletes /sync first', () => {
    expect(planSync(input({ ...both, mode: 'off', primary: streaming('2 (b,c)') }))).toMatchObject({
      deleteSync: true,
      setNames: null,
    });
  });
});

test('a write with an unknown outcome is settled by writing again before anything is lowered', () => {
  const move = planSync(
    input({
      unsettled: true,
      sync: { value: syncOf('a', ['b']), revision: 7 },
      primary: { ...streaming('b'), senders: [] },
    }),
  );
  expect(move).toEqual(expect.objectContaining({ writeSync: syncOf('a', ['b']) }));
  expect(move?.setNames).toBeUndefined();
});

test('a settled state needs no change', () => {
  expect(
    planSync(input({ sync: { value: syncOf('a', ['b']), revision: 7 }, primary: streaming('b', 'b') })),
  ).toBeUndefined();
});
