import { expect, test } from 'vitest';
import { encodePages } from '../../../src/features/cache/page-set.ts';
import { WarmPages } from '../../../src/features/cache/warm-pages.ts';
import { Warmer } from '../../../src/features/cache/warmer.ts';
import { healthyView } from '../../support/alert-builders.ts';

const PAGES = 10_000;
const fileOf = (path: string, count: number) => ({
  path,
  count,
  pages: encodePages([...Array.from({ length: count }).keys()]),
});

/** The synchronous standby of a busy primary. `diskReadsIn` lets the minutes pass, and counts the pages that came from the disk. */
function replica(change = {}) {
  const world = {
    pages: PAGES,
    isBusy: true,
    keepsPages: true,
    warms: true,
    paused: false,
    voter: 'b',
    hasLeader: true,
    fails: false,
    onRead: (): unknown => undefined,
    ...change,
  };
  const memory = new Set<number>();
  const listeners = [] as (() => void)[];
  const warnings = [] as string[];
  let nowMs = 0;
  let diskReads = 0;
  const base = healthyView();
  const members = base.members.map((it) => ({ ...it, data: { ...it.data, kornak: { can: [] } } }));
  const view = () => ({
    ...base,
    members,
    leader: world.hasLeader ? base.leader : undefined,
    config: { value: { ...base.config.value, synchronousMode: 'on', paused: world.paused } },
    sync: { value: { leader: 'a', voters: [world.voter] } },
  });
  const list = () => ({
    id: String(world.pages),
    page_bytes: 1024,
    page_uses: world.isBusy ? 10 * nowMs : 0,
    files: [fileOf('base/5/1', world.pages)],
    next: null,
  });
  const context = {
    name: 'b',
    clock: { bootMs: () => nowMs },
    log: { log: (level: string, text: string) => level === 'WARNING' && warnings.push(text) },
    settings: () => world,
    cluster: () => ({ view: view() }),
    onChange: (listener: () => void) => listeners.push(listener),
    onStop: () => undefined,
    callApi: () =>
      Promise.resolve(
        world.fails
          ? { kind: 'unreachable', why: 'refused' }
          : { kind: 'answered', status: 200, feature: 'cache', body: JSON.stringify(list()) },
      ),
  };
  const warmer = new Warmer(
    context as never,
    { status: () => ({}) } as never,
    ({ signal }) =>
      async function* (_, ranges) {
        for (const { first, count } of ranges) {
          signal.throwIfAborted();
          const before = memory.size;
          for (let page = first; page < first + count; page += 1) memory.add(page);
          diskReads += memory.size - before;
          await world.onRead();
          for (const listener of listeners) listener();
          yield memory.size > before;
        }
      },
  );
  const diskReadsIn = async (minutes: number) => {
    diskReads = 0;
    for (const endMs = nowMs + 60_000 * minutes; nowMs < endMs; nowMs += 10_000) {
      if (!world.keepsPages) memory.clear();
      await warmer.review();
    }
    return diskReads;
  };
  return { world, warmer, memory, warnings, diskReadsIn };
}

test("reads the primary's pages once, and then only new ones", async () => {
  const { world, warmer, warnings, diskReadsIn } = replica();
  expect(await diskReadsIn(30)).toBe(PAGES);
  world.pages += 500;
  expect(await diskReadsIn(2)).toBe(500);
  expect(warmer.status()).toEqual({ state: 'warm', wanted_bytes: world.pages * 1024, read_bytes: world.pages * 1024 });
  expect(warnings).toEqual([]);
});

test.each([{ warms: false }, { paused: true }, { voter: 'c' }, { hasLeader: false }])(
  'reads nothing if %o',
  async (change) => {
    expect(await replica(change).diskReadsIn(5)).toBe(0);
  },
);

test('replaces evicted pages only once the primary is in use again', async () => {
  const { world, memory, diskReadsIn } = replica({ isBusy: false });
  await diskReadsIn(1);
  memory.clear();
  expect(await diskReadsIn(30)).toBe(0);
  world.isBusy = true;
  expect(await diskReadsIn(2)).toBe(PAGES);
});

test('backs off if the pages do not stay, but still warms for a switchover', async () => {
  const { warmer, memory, diskReadsIn } = replica({ keepsPages: false });
  await diskReadsIn(120);
  expect(Math.round((await diskReadsIn(1_440)) / PAGES)).toBe(4);
  expect(warmer.status().state).toBe('backoff');
  expect(await warmer.warmNow(new AbortController().signal)).toBeUndefined();
  expect(memory.size).toBe(PAGES);
});

test('stops within one read when the leader is lost, and finishes later', async () => {
  const { world, memory, warnings, diskReadsIn } = replica();
  world.onRead = () => (world.hasLeader = false);
  expect(await diskReadsIn(5)).toBe(128);
  Object.assign(world, { hasLeader: true, onRead: () => undefined });
  await diskReadsIn(1);
  expect([memory.size, warnings]).toEqual([PAGES, []]);
});

test('reports a lasting failure once, and to a switchover', async () => {
  const { warmer, warnings, diskReadsIn } = replica({ fails: true });
  await diskReadsIn(30);
  expect(warnings).toHaveLength(1);
  expect(await warmer.warmNow(new AbortController().signal)).toContain('refused');
});

test('reads the most used files that fit the memory', async () => {
  const pages = new WarmPages();
  const paths = [] as string[];
  const files = [fileOf('index', 60), fileOf('table', 50), fileOf('map', 10)];
  await pages.follow({ id: '', pageBytes: 1024, pageUses: 0, files }, 100 * 1024, async function* (path) {
    yield await Promise.resolve(paths.push(path) > 0);
  });
  expect([paths, pages.readBytes]).toEqual([['index', 'map'], 70 * 1024]);
});
