// What one prober leaves to the next.
import { expect, test } from 'vitest';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import type { FeatureContext, LocalMember } from '../../../src/features/feature.ts';
import { reportedHistory } from '../../../src/features/probe/current-status.ts';
import { Duty } from '../../../src/features/probe/duty.ts';
import { timeText } from '../../../src/features/probe/history.ts';
import { Recorder } from '../../../src/features/probe/recorder.ts';

const STATE = { endpoints: [] };

function aWorld() {
  const world = { nowMs: 100_000, term: 7, isCurrent: true };
  const values = new Map<string, JsonRecord | undefined>([['prober', { member: 'b' }]]);
  const context = {
    name: 'a',
    settings: () => ({ isEnabled: true }),
    clock: { bootMs: () => world.nowMs - 50_000, wallAt: () => timeText(world.nowMs) },
    cluster: () => ({ isCurrent: world.isCurrent, view: { term: { revision: world.term } } }),
    keys: {
      get: (key: string) => values.get(key) && { key, value: values.get(key), revision: 1 },
      update: (key: string, change: () => JsonRecord | undefined) => values.set(key, change()),
    },
  } as unknown as FeatureContext<'probe'>;
  /** A new prober sees writes work for a second. */
  const probe = async (isLast: boolean, probedUntilMs = 0): Promise<Recorder> => {
    const recorder = new Recorder(context, probedUntilMs);
    recorder.note(undefined, false);
    world.nowMs += 1_000;
    recorder.note(undefined, false);
    await recorder.save(STATE, isLast);
    return recorder;
  };
  return { world, context, probe, history: () => reportedHistory(context.keys, 0, world.nowMs) };
}

test('a quick handover leaves no gap', async () => {
  const { world, probe, history } = aWorld();
  await probe(true);
  world.nowMs += 2_000;
  await probe(false);
  expect(history()).toMatchObject({ outages: [], gaps: [] });
});

test('a leader change during a quick handover is an outage', async () => {
  const { world, probe, history } = aWorld();
  await probe(true);
  Object.assign(world, { nowMs: 104_000, term: 8 });
  await probe(false);
  const period = { started_at: timeText(101_000), ended_at: timeText(104_000) };
  expect(history()).toMatchObject({ outages: [period], gaps: [period] });
});

test('a prober that cannot tell whether writes work reports that meanwhile, and to its successor', async () => {
  const { world, probe, history } = aWorld();
  const recorder = await probe(false);
  world.nowMs = 200_000;
  await recorder.save(undefined);
  const gaps = [{ started_at: timeText(101_000), ended_at: timeText(200_000) }];
  expect(history()?.gaps).toEqual(gaps);
  await probe(false, world.nowMs);
  expect(history()?.gaps).toEqual(gaps);
});

test("the prober's key proves nothing until it has outlasted its lease, also after an outage of etcd", async () => {
  const { world, context } = aWorld();
  const duty = new Duty(context, {} as LocalMember);
  const watch = async (untilMs: number): Promise<number> => {
    for (; world.nowMs < untilMs; world.nowMs += 1_000) await duty.review();
    return duty.probedUntilMs;
  };
  expect(await watch(110_000)).toBe(0);
  const provenMs = await watch(160_000);
  expect(provenMs).toBeGreaterThan(140_000);
  expect(provenMs).toBeLessThan(152_000);
  world.isCurrent = false;
  await watch(250_000);
  world.isCurrent = true;
  expect(await watch(260_000)).toBe(provenMs);
});
