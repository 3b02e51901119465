// Which copied logical slots are usable after a failover, based on the catalog rows that the leader retains.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../../src/core/decide/decide.ts';
import { decodeMember, encodeMember } from '../../../../src/core/layout/member-key.ts';
import type { FinishedJob } from '../../../../src/core/model/job.ts';
import type { Slot } from '../../../../src/core/model/local-postgres.ts';
import type { Memory } from '../../../../src/core/model/memory.ts';
import { type ReadinessInput, slotReadiness } from '../../../../src/core/slots/slot-readiness.ts';
import {
  at,
  configKey,
  held,
  leaderKey,
  member,
  memberData,
  memory,
  NOW_MS,
  observation,
  primary,
  standby,
  view,
} from '../../../support/core-builders.ts';

const copy = (name: string, catalogXmin?: number): Slot => ({
  name,
  kind: 'logical',
  active: false,
  restartLsn: at(900),
  plugin: 'pgoutput',
  database: 'app',
  confirmedFlushLsn: at(950),
  ...(catalogXmin === undefined ? {} : { catalogXmin }),
});

const SETTINGS = {
  parameters: {},
  pgHba: undefined,
  pgIdent: undefined,
  syncNames: undefined,
  managesSync: false,
};
const START = 'one start';
const input = (
  published: ReadinessInput['published'],
  xmin: number | undefined,
  more: Partial<ReadinessInput> = {},
) => ({
  term: 10,
  startedAt: START,
  published,
  feedbackSlot: 'a',
  copies: [copy('cdc', xmin)],
  ...more,
});

describe('a copied slot is ready', () => {
  test.each([
    ['once the leader’s retained xmin lies between its own slot and the copy', { a: 700, cdc: 690 }, 710, true],
    ['also at the bounds', { a: 700, cdc: 700 }, 700, true],
    ['not while the leader retains nothing for this standby', { cdc: 690 }, 710, false],
    ['not while the retained xmin is newer than the copy needs', { a: 711, cdc: 690 }, 710, false],
    [
      'not while the copy is older than the leader’s own slot, because those rows may be gone',
      { a: 680, cdc: 690 },
      685,
      false,
    ],
    ['also if another slot keeps the retained xmin older', { a: 680, cdc: 690 }, 710, true],
    ['not if the leader does not publish its own slot', { a: 700 }, 710, false],
    ['not if the copy has no catalog_xmin', { a: 700, cdc: 690 }, undefined, false],
    ['also after transaction ID wraparound', { a: 5, cdc: 4_294_967_290 }, 9, true],
  ])('%s', (_name, published, xmin, isReady) => {
    const it = slotReadiness(undefined, input(published, xmin));
    expect([it?.ready, it?.unready]).toEqual(isReady ? [['cdc'], []] : [[], ['cdc']]);
  });

  test('based on the first xmin of the leader’s slot, which later is always ahead of the copies', () => {
    const first = slotReadiness(undefined, input({ a: 680, cdc: 690 }, 680));
    expect(first?.unready).toEqual(['cdc']);
    expect(slotReadiness(first, input({ a: 695, cdc: 800 }, 695))?.ready).toEqual(['cdc']);
  });

  test('until the leader changes, the server restarts, or nothing is retained any more', () => {
    const ready = slotReadiness(undefined, input({ a: 700, cdc: 690 }, 710));
    const published = { a: 700, cdc: 720 };
    expect(slotReadiness(ready, input(published, 710))?.ready).toEqual(['cdc']);
    expect(slotReadiness(ready, input(published, 710, { term: 11 }))?.unready).toEqual(['cdc']);
    expect(slotReadiness(ready, input(published, 710, { startedAt: 'another' }))?.unready).toEqual(['cdc']);
    expect(slotReadiness(ready, input({ cdc: 720 }, 710))?.unready).toEqual(['cdc']);
  });

  test('and nothing is reported without copies', () => {
    expect(slotReadiness(undefined, input({ a: 1 }, 1, { copies: [] }))).toBeUndefined();
  });
});

const config = configKey({ slots: { cdc: { type: 'logical', database: 'app', plugin: 'pgoutput' }, wh: {} } });

test('the leader publishes the catalog_xmin of its slots if there are permanent logical slots', () => {
  const physical = { name: 'b', kind: 'physical', active: true, restartLsn: at(900), catalogXmin: 705 } as const;
  const other = { ...copy('not_ours', 600) };
  const cluster = view({ leader: leaderKey('a'), config });
  const slots = [copy('cdc', 700), physical, other];
  const { plan } = decide(observation({ postgres: primary({ slots }), lease: held(), cluster }), memory());
  expect(plan.publish?.kornak?.catalogXmins).toEqual({ cdc: 700, b: 705 });
  const bare = observation({ postgres: primary({ slots }), lease: held(), cluster: view({ leader: leaderKey('a') }) });
  expect(decide(bare, memory()).plan.publish?.kornak).not.toHaveProperty('catalogXmins');
});

test('readiness survives a round trip through etcd, and invalid values are dropped', () => {
  const kornak = { protocol: 1, can: [], catalogXmins: { cdc: 700 } };
  expect(decodeMember(encodeMember(memberData({ kornak }))).value.kornak).toEqual(kornak);
  const odd = JSON.stringify({ kornak: { protocol: 1, can: [], catalog_xmin: { cdc: '7', b: -1, c: 3 } } });
  expect(decodeMember(odd).value.kornak?.catalogXmins).toEqual({ c: 3 });
});

/** The events of a standby that saw the leader publish these values and was then promoted. */
function saidAtPromotion(published: Readonly<Record<string, number>>, more: Partial<Memory> = {}): readonly string[] {
  const kornak = { protocol: 1, can: [], catalogXmins: published };
  const leading = member('b', { role: 'primary', kornak });
  const cluster = view({ leader: leaderKey('b'), members: [member('a'), leading, member('c')], config });
  const slots = [copy('cdc', 710)];
  const first = decide(observation({ postgres: standby({ slots }), cluster }), memory(more));
  // Without a leader, the last result is kept.
  const vacant = view({ ...cluster, leader: undefined });
  const second = decide(observation({ postgres: standby({ slots }), cluster: vacant }), first.memory);
  const ended: FinishedJob = {
    job: { kind: 'promote', term: 30, aboveTimeline: 1, settings: SETTINGS },
    startedMs: NOW_MS - 200,
    endedMs: NOW_MS - 100,
    outcome: { kind: 'done', facts: {} },
  };
  const mine = view({ ...cluster, leader: leaderKey('a', 30) });
  const third = decide(observation({ postgres: primary({ slots }), cluster: mine, ended }), second.memory);
  return third.events
    .filter(({ kind }) => kind === 'slots.unready')
    .map(({ code, evidence }) => `${code} ${evidence['slots']}`);
}

test('a promotion reports only the slots that may be unusable', () => {
  expect(saidAtPromotion({ cdc: 690 })).toEqual(['KN8403 cdc']);
  expect(saidAtPromotion({ a: 700, cdc: 690 })).toEqual([]);
});

test('with cascading replication, feedback reaches the leader through its direct standby', () => {
  const kornak = { protocol: 1, can: [], catalogXmins: { c: 700, cdc: 690 } };
  const members = [
    member('a', { tags: { replicatefrom: 'c' } }),
    member('b', { role: 'primary', kornak }),
    member('c'),
  ];
  const cluster = view({ leader: leaderKey('b'), members, config });
  const obs = observation({ postgres: standby({ slots: [copy('cdc', 710)] }), cluster });
  const tagged = { ...obs, self: { ...obs.self, tags: { replicatefrom: 'c' } } };
  expect(decide(tagged, memory()).memory.slots.readiness?.ready).toEqual(['cdc']);
  expect(decide(obs, memory()).memory.slots.readiness?.unready).toEqual(['cdc']);
});
