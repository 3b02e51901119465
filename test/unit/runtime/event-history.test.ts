import { beforeEach, expect, test } from 'vitest';
import { decodeCluster } from '../../../src/core/layout/decode-cluster.ts';
import { journalEntries, RETAINED_BYTES } from '../../../src/core/layout/journal.ts';
import { keysBelow } from '../../../src/core/layout/keys.ts';
import type { ClusterEvent } from '../../../src/core/model/event.ts';
import { EventHistory } from '../../../src/runtime/cluster/event-history.ts';
import { Mirror } from '../../../src/runtime/cluster/mirror.ts';
import { Transactor } from '../../../src/runtime/cluster/transactor.ts';
import { FakeClock, FakeStore } from '../../support/runtime-ports.ts';

const keys = keysBelow('/service/test/');

let clock: FakeClock;
let store: FakeStore;
let mirror: Mirror;
let history: EventHistory;
let changed: string[];
let decoded: string[][];

beforeEach(async () => {
  clock = new FakeClock();
  store = new FakeStore(clock);
  changed = [];
  decoded = [];
  mirror = new Mirror({
    store,
    clock,
    prefix: keys.prefix,
    journals: [keys.events, keys.audit],
    decode: (keyValues, revision) => {
      decoded.push(keyValues.map(({ key }) => key));
      return decodeCluster(keyValues, revision, keys);
    },
    onChanges: (changes) => void changed.push(...changes.map(({ key }) => key)),
    onContact: () => undefined,
    onTrouble: () => undefined,
  });
  history = new EventHistory({ clock, mirror, transactor: new Transactor(store, mirror), key: keys.events });
  mirror.start();
  await clock.advance(0);
});

function event(text: string): ClusterEvent {
  const wallAt = '2026-01-01T00:00:00.000Z';
  return { kind: 'leader.acquired', member: 'ada', wallAt, atMs: 1, rule: 'V80', text, evidence: {} };
}

const stored = () => journalEntries(keys.events, [...store.keys.values()]);

async function record(...texts: readonly string[]): Promise<void> {
  history.add(texts.map(event));
  await clock.advance(10_000);
}

test('a burst of events is one write, and is read after the events of Kornak 0.1', async () => {
  store.write(keys.events, '[{"text":"before"}]');
  history.add([event('one')]);
  await record('two');
  expect(stored()).toMatchObject([{ text: 'before' }, { text: 'one' }, { text: 'two' }]);
  expect(store.txns).toHaveLength(1);
  expect(store.keys.get(keys.events)?.value).toBe('[{"text":"before"}]');
});

test.each(['lost answer, done', 'lost answer, not done'] as const)(
  'an event is stored once after a %s',
  async (trouble) => {
    store.writeTroubles.push(trouble);
    history.add([event('one')]);
    await clock.advance(1_000);
    await record('two');
    expect(stored()).toMatchObject([{ text: 'one' }, { text: 'two' }]);
  },
);

test('with a full journal, an event still costs about its own size and the oldest are deleted', async () => {
  store.write(keys.events, '[{"text":"before"}]');
  const text = (n: number) => String(n).padEnd(2_000, '.');
  for (let n = 0; n < 200; n += 1) await record(text(n));
  expect(JSON.stringify(store.txns.at(-1)?.success).length).toBeLessThan(2_600);
  const bytes = [...store.keys.values()].reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  expect(bytes).toBeLessThanOrEqual(RETAINED_BYTES.events);
  expect(bytes).toBeGreaterThan(RETAINED_BYTES.events - 3_000);
  const count = stored().length;
  expect(stored()).toEqual(Array.from({ length: count }, (_, n) => event(text(200 - count + n))));
});

test('journal keys are mirrored, but are neither decoded nor reported as changes', async () => {
  store.write(keys.leader, 'ada');
  mirror.view();
  await record('one');
  store.write(`${keys.audit}/1`, '{}');
  store.write(keys.events, '[{"text":"from an older member"}]');
  mirror.view();
  expect(decoded).toEqual([[keys.leader]]);
  store.endWatches();
  await clock.advance(1_000);
  expect(changed).toEqual([keys.leader]);
  expect(journalEntries(keys.events, mirror.journalKeys())).toEqual([event('one'), { text: 'from an older member' }]);
});

test('a member keeps its last 200 events in memory', () => {
  for (let n = 0; n < 300; n += 1) history.add([event(String(n))]);
  expect(history.recent()).toHaveLength(200);
  expect(history.recent().at(-1)?.text).toBe('299');
});
