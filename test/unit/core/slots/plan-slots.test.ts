import { describe, expect, test } from 'vitest';
import type { Slot } from '../../../../src/core/model/local-postgres.ts';
import { planSlots, slotsToCopy, type SlotInput } from '../../../../src/core/slots/plan-slots.ts';
import type { WantedSlot } from '../../../../src/core/slots/wanted-slots.ts';
import { at, physicalSlot as actual } from '../../../support/core-builders.ts';

const LOGICAL = { kind: 'logical', database: 'app', plugin: 'pgoutput' } as const;
const physical = (name: string, more: Partial<WantedSlot> = {}): WantedSlot => ({
  name,
  isExpectedActive: false,
  position: undefined,
  ...more,
  kind: 'physical',
});
const logical = (name: string): WantedSlot => ({ ...LOGICAL, name, isExpectedActive: false, position: at(800) });
const decoding = (name: string, more: Partial<Slot> = {}): Slot =>
  actual(name, { ...LOGICAL, confirmedFlushLsn: at(700), ...more });

interface Given extends Partial<Omit<SlotInput, 'wanted' | 'actual'>> {
  readonly wanted?: readonly WantedSlot[];
  readonly actual?: readonly Slot[];
}

function input({ wanted = [], actual: there = [], ...more }: Given): SlotInput {
  return {
    wanted: { slots: new Map(wanted.map((slot) => [slot.name, slot])), clashes: [] },
    actual: there,
    ignored: [],
    isPrimary: true,
    keepsAll: false,
    droppable: undefined,
    reachedLsn: at(1000),
    broken: {},
    ...more,
  };
}

function told(given: Given): readonly string[] {
  return (planSlots(input(given))?.steps ?? []).flatMap((step) => {
    if (step.kind === 'createSlot' || step.kind === 'dropSlot') return [`${step.kind} ${step.name}`];
    if (step.kind === 'advanceSlots') return Object.entries(step.to).map(([name, to]) => `advance ${name} ${to}`);
    if (step.kind !== 'tendLogicalSlots') return [step.kind];
    return step.work.map(({ name, to }) => (to === undefined ? `create ${name}` : `decode ${name} to ${to}`));
  });
}

const TABLE_SYNC = 'pg_16400_sync_16385_7723677011372312345';
const subscribed = {
  wanted: [{ ...logical('feed'), position: undefined }],
  actual: [decoding('feed'), decoding(TABLE_SYNC)],
};
const ignoredWithXmin = { wanted: [physical('b')], actual: [actual('b', { hasXmin: true })], ignored: [{ name: 'b' }] };
const onStandby = { isPrimary: false } as const;

describe('creating and dropping slots', () => {
  test.each<[string, Given, readonly string[]]>([
    ['lacking: made', { wanted: [physical('b')] }, ['createSlot b']],
    ['there: nothing', { wanted: [physical('b')], actual: [actual('b')] }, []],
    ['an unneeded slot is dropped', { actual: [actual('x')] }, ['dropSlot x']],
    ['an unneeded logical slot is dropped', { actual: [decoding('x')] }, ['dropSlot x']],
    ["the slot for a subscriber's first copy is kept", subscribed, []],
    ['that slot is dropped on a former primary', { ...subscribed, ...onStandby }, [`dropSlot ${TABLE_SYNC}`]],
    [
      'that slot is dropped once its subscription is gone',
      { actual: [decoding(TABLE_SYNC)] },
      [`dropSlot ${TABLE_SYNC}`],
    ],
    [
      'that slot is kept on a standby with a subscriber',
      { actual: [decoding('feed', { active: true }), decoding(TABLE_SYNC)], ...onStandby },
      [],
    ],
    ['an ignored slot may hold back vacuum', ignoredWithXmin, []],
    ["but not once it has become a member's", { ...ignoredWithXmin, memberSlots: new Set(['b']) }, ['dropSlot b']],
    ['an active slot is kept', { actual: [actual('x', { active: true })] }, []],
    [
      'with use_slots off, only leftover member slots are dropped',
      { actual: [actual('b'), actual('x')], droppable: new Set(['b']) },
      ['dropSlot b'],
    ],
    ['nothing is dropped while that is not allowed', { actual: [actual('x')], keepsAll: true }, []],
    [
      'a slot of the wrong kind is dropped, and created in the next cycle',
      { wanted: [physical('b')], actual: [decoding('b')] },
      ['dropSlot b'],
    ],
    [
      'a slot whose WAL was removed is dropped (known failure 4)',
      { wanted: [physical('b')], actual: [actual('b', { isLost: true })] },
      ['dropSlot b'],
    ],
    [
      'a slot that never reserved WAL cannot be advanced and is dropped (known failure 17)',
      { wanted: [physical('b', { position: at(950) })], actual: [actual('b', { restartLsn: undefined })] },
      ['dropSlot b'],
    ],
    [
      'an unused slot that holds back vacuum is dropped (known failure 34)',
      { wanted: [physical('b')], actual: [actual('b', { hasXmin: true })] },
      ['dropSlot b'],
    ],
    [
      'that slot is kept while no leader is running (known failure 28)',
      { wanted: [physical('b')], actual: [actual('b', { hasXmin: true })], keepsAll: true },
      [],
    ],
    [
      'that slot is kept if its member is expected to reconnect',
      { wanted: [physical('b', { isExpectedActive: true })], actual: [actual('b', { hasXmin: true })] },
      [],
    ],
  ])('%s', (_name, given, expected) => {
    expect(told(given)).toEqual(expected);
  });
});

describe('slots that are ignored', () => {
  const there = [decoding('x')];
  const matcher = { name: undefined, type: undefined, database: undefined, plugin: undefined };
  test.each<[string, Partial<Record<keyof typeof matcher, string>>, readonly string[]]>([
    ['by name', { name: 'x' }, []],
    ['by type', { type: 'logical' }, []],
    ['by database', { database: 'app' }, []],
    ['by plugin', { plugin: 'pgoutput' }, []],
    ['by all attributes', { name: 'x', type: 'logical', database: 'app', plugin: 'pgoutput' }, []],
    ['not if one of them differs', { name: 'x', type: 'logical', database: 'app', plugin: 'wal2json' }, ['dropSlot x']],
    ['not if the matcher names another slot', { name: 'y' }, ['dropSlot x']],
  ])('%s', (_name, given, expected) => {
    expect(told({ actual: there, ignored: [{ ...matcher, ...given }] })).toEqual(expected);
  });

  test('one matcher of several suffices', () => {
    const ignored = [
      { ...matcher, name: 'y' },
      { ...matcher, type: 'logical' },
    ];
    expect(told({ actual: there, ignored })).toEqual([]);
  });
});

describe('how far a slot is advanced', () => {
  const wanted = [physical('b', { position: at(950) })];
  test.each<[string, Given, readonly string[]]>([
    ['to the leader’s published position', { wanted, actual: [actual('b')] }, ['advance b 950']],
    ['not backwards', { wanted, actual: [actual('b', { restartLsn: at(960) })] }, []],
    [
      'not beyond the replay position (known failure 23)',
      { wanted, actual: [actual('b')], reachedLsn: at(920) },
      ['advance b 920'],
    ],
    ['not if it is active', { wanted, actual: [actual('b', { active: true })] }, []],
    [
      'not if its member streams from this server',
      { wanted: [physical('b', { position: at(950), isExpectedActive: true })], actual: [actual('b')] },
      [],
    ],
    ['not without a position', { wanted: [physical('b')], actual: [actual('b')] }, []],
  ])('%s', (_name, given, expected) => {
    expect(told(given)).toEqual(expected);
  });
});

describe('permanent logical slots', () => {
  test.each<[string, Given, readonly string[]]>([
    ['are created on the primary', { wanted: [logical('l')] }, ['create l']],
    [
      'are kept if PostgreSQL synchronizes only other slots',
      { ...onStandby, syncsSlots: true, wanted: [logical('l')], actual: [decoding('l')] },
      ['decode l to 800'],
    ],
    ['are not created on a standby', { ...onStandby, wanted: [logical('l')] }, []],
    [
      'advance on a standby to the leader’s position',
      { ...onStandby, wanted: [logical('l')], actual: [decoding('l')] },
      ['decode l to 800'],
    ],
    [
      'do not advance beyond the replay position (known failure 23)',
      { ...onStandby, wanted: [logical('l')], actual: [decoding('l')], reachedLsn: at(750) },
      ['decode l to 750'],
    ],
    [
      'are not advanced on the primary, where their consumers do that',
      { wanted: [logical('l')], actual: [decoding('l')] },
      [],
    ],
    [
      'are not advanced if they are broken',
      { ...onStandby, wanted: [logical('l')], actual: [decoding('l')], broken: { l: 'gone' } },
      [],
    ],
    [
      'are dropped if their definition differs',
      { wanted: [logical('l')], actual: [decoding('l', { plugin: 'wal2json' })] },
      ['dropSlot l'],
    ],
    [
      'are dropped if they belong to another database',
      { wanted: [logical('l')], actual: [decoding('l', { database: 'other' })] },
      ['dropSlot l'],
    ],
    [
      'stay broken if they are lost on the primary',
      { wanted: [logical('l')], actual: [decoding('l', { isLost: true })] },
      [],
    ],
  ])('%s', (_name, given, expected) => {
    expect(told(given)).toEqual(expected);
  });

  test('PostgreSQL 17 maintains failover slots itself (I2)', () => {
    const failover = (more: Partial<Slot> = {}): Slot => decoding('f', { isFailover: true, ...more });
    expect(told({ actual: [failover()] })).toEqual([]);
    expect(told({ ...onStandby, actual: [failover({ isSynced: true })] })).toEqual([]);
    expect(told({ ...onStandby, wanted: [logical('f')], actual: [failover({ isSynced: true })] })).toEqual([]);
  });

  test('a failover slot created here in an earlier term is never synchronized, so it is dropped (I3)', () => {
    const stale = decoding('f', { isFailover: true, isSynced: false });
    expect(told({ ...onStandby, actual: [stale] })).toEqual(['dropSlot f']);
    expect(told({ ...onStandby, actual: [stale], keepsAll: true })).toEqual([]);
    expect(told({ actual: [stale] })).toEqual([]);
  });

  test('are copied only if they are missing or broken (known failure 38)', () => {
    const copied = (given: Given): readonly string[] =>
      slotsToCopy(input({ ...onStandby, ...given })).map(({ name }) => name);
    expect(copied({ wanted: [logical('l'), physical('b')] })).toEqual(['l']);
    expect(copied({ wanted: [logical('l')], actual: [decoding('l')] })).toEqual([]);
    expect(copied({ wanted: [logical('l')], actual: [decoding('l', { isLost: true })] })).toEqual(['l']);
    expect(copied({ wanted: [logical('l')], actual: [decoding('l')], broken: { l: 'gone' } })).toEqual(['l']);
    expect(copied({ wanted: [{ ...logical('l'), position: undefined }] })).toEqual([]);
    expect(copied({ wanted: [logical('l')], isPrimary: true })).toEqual([]);
    expect(copied({ wanted: [logical('l')], actual: [decoding('l', { isFailover: true, isLost: true })] })).toEqual([]);
  });

  test('are not copied over a slot with another definition, which is dropped first (known failure 65)', () => {
    const there = [decoding('l', { plugin: 'wal2json' })];
    expect(slotsToCopy(input({ ...onStandby, wanted: [logical('l')], actual: there }))).toEqual([]);
    expect(told({ ...onStandby, wanted: [logical('l')], actual: there })).toEqual(['dropSlot l']);
  });
});
