import { expect, test } from 'vitest';
import { QuickWork } from '../../../src/features/backup/quick-work.ts';
import { RepeatedWork, Ticker } from '../../../src/features/host/ticker.ts';
import { FakeClock } from '../../support/runtime-ports.ts';

async function rig() {
  const clock = new FakeClock();
  const ticker = new Ticker(clock);
  const world = { state: 'running', standbyCluster: undefined as object | undefined, change: () => {}, runs: 0 };
  const context = {
    repeat: (intervalMs: number, work: () => void) => new RepeatedWork(ticker, intervalMs, async () => work()),
    onChange: (listener: () => void) => (world.change = listener),
    cluster: () => ({ view: { config: { value: world } } }),
  };
  new QuickWork(context as never, { status: () => world } as never).add(() => void (world.runs += 1));
  await clock.advance(0);
  const runsIn = async (ms: number) => {
    world.runs = 0;
    await clock.advance(ms);
    return world.runs;
  };
  return { world, runsIn };
}

test('it runs every 2 s while nothing changes, and within 0.5 s of a change', async () => {
  const { world, runsIn } = await rig();
  expect(await runsIn(4_000)).toBe(2);
  world.change();
  expect([await runsIn(500), await runsIn(1_000)]).toEqual([1, 0]);
});

test.each([{ state: 'creating replica' }, { standbyCluster: {} }])(
  'with %j, it runs twice a second',
  async (change) => {
    const { world, runsIn } = await rig();
    Object.assign(world, change).change();
    expect(await runsIn(4_000)).toBe(8);
  },
);
