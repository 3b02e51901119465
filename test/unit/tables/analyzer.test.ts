import { expect, test } from 'vitest';
import type { FeatureContext, LocalMember } from '../../../src/features/feature.ts';
import { Analyzer } from '../../../src/features/tables/analyze/analyzer.ts';
import { healthyView } from '../../support/alert-builders.ts';
import { member } from '../../support/core-builders.ts';

const CALM = {
  isPrimary: true,
  isPaused: false,
  state: 'running',
  timeline: 2,
  streams: true,
  operation: 'backup',
  analyzes: true,
  started: 'once',
  fails: false,
  busy: false,
  suspended: [] as string[],
};

/** A primary with one database. `visitsIn` lets the minutes pass, and counts the connections to that database. */
function primary(change: Partial<typeof CALM>) {
  const world = { ...CALM, ...change };
  const levels: string[] = [];
  let nowMs = 0;
  let visits = 0;
  const sql: LocalMember['sql'] = ({ database }, work) => {
    if (database !== undefined) visits += 1;
    if (database !== undefined && world.fails) return Promise.reject(new Error('refused'));
    return work(() => Promise.resolve([{ datname: 'shop', started: world.started, busy: world.busy }]));
  };
  const members = [member('a'), member('b', world.streams ? { replicationState: 'streaming' } : {})];
  const view = healthyView({ members, status: { optime: undefined, slots: {}, retainSlots: [] } });
  const context = {
    clock: { bootMs: () => nowMs },
    signal: new AbortController().signal,
    log: { log: (level: string) => levels.push(level) },
    isConfigured: () => true,
    settings: () => world,
    cluster: () => ({ view, isCurrent: true }),
    operations: { list: () => [{ kind: world.operation, state: 'running' }] },
  } as unknown as FeatureContext<'tables'>;
  const breaker = { list: () => world.suspended.map((id) => ({ id })) };
  const analyzer = new Analyzer(context, { sql, breaker, status: () => world } as unknown as LocalMember);
  const visitsIn = async (minutes: number): Promise<number> => {
    visits = 0;
    for (const endMs = nowMs + 60_000 * minutes; nowMs < endMs; nowMs += 20_000) {
      await analyzer.watchDisk();
      await analyzer.watchDisk();
      await analyzer.run();
    }
    return visits;
  };
  return { world, levels, visitsIn };
}

test.each([{ isPrimary: false }, { isPaused: true }, { operation: 'host update' }, { analyzes: false }])(
  'waits while %o',
  async (change) => {
    const { world, visitsIn } = primary(change);
    expect(await visitsIn(60)).toBe(0);
    Object.assign(world, CALM);
    expect(await visitsIn(1)).toBe(1);
  },
);

test('waits half an hour for a replica', async () => {
  const { visitsIn } = primary({ streams: false });
  expect([await visitsIn(29), await visitsIn(2)]).toEqual([0, 1]);
});

test('waits while the disk is busy, but only for half an hour', async () => {
  const recovering = primary({ busy: true });
  const saturated = primary({ busy: true });
  expect(await recovering.visitsIn(5)).toBe(0);
  recovering.world.busy = false;
  expect(await recovering.visitsIn(1)).toBe(1);
  expect([await saturated.visitsIn(29), await saturated.visitsIn(2)]).toEqual([0, 1]);
});

test('makes one pass for each promotion and each crash', async () => {
  const { world, visitsIn } = primary({});
  expect(await visitsIn(60)).toBe(1);
  world.timeline = 4;
  expect(await visitsIn(1)).toBe(1);
  world.started = 'again';
  expect(await visitsIn(60)).toBe(1);
});

test('makes another pass when a person retries suspended work', async () => {
  const { world, visitsIn } = primary({ suspended: ['1f'] });
  expect([await visitsIn(1), await visitsIn(60)]).toEqual([1, 0]);
  world.suspended = [];
  expect(await visitsIn(1)).toBe(1);
});

test('gives up with one warning', async () => {
  const { levels, visitsIn } = primary({ fails: true });
  expect(await visitsIn(1_440)).toBe(5);
  expect(levels.filter((level) => level === 'WARNING')).toHaveLength(1);
});
