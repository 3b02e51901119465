import { expect, test } from 'vitest';
import type { FeatureContext, LocalMember } from '../../../src/features/feature.ts';
import { Duty } from '../../../src/features/probe/duty.ts';

test('a primary that probes offers the work to the replicas at once, and then less and less often', async () => {
  let nowMs = 0;
  const offersMs: number[] = [];
  const members = [
    { name: 'a', data: { role: 'primary', state: 'running' } },
    { name: 'b', data: { replicationState: 'streaming' } },
  ];
  const held = { lost: new AbortController().signal, release: () => offersMs.push(nowMs) };
  const context = {
    name: 'a',
    scope: 'duty-test',
    // No attempt starts.
    signal: AbortSignal.abort(),
    settings: () => ({ isEnabled: true, intervalMs: 3_600_000 }),
    cluster: () => ({ isCurrent: true, view: { leader: { name: 'a' }, members } }),
    clock: { bootMs: () => nowMs, wallAt: () => new Date(nowMs).toISOString() },
    keys: { get: () => undefined, hold: () => held },
  };
  const member = { status: () => ({ state: 'running' }), sql: () => [{ password: 'secret' }] };
  const duty = new Duty(context as unknown as FeatureContext<'probe'>, member as unknown as LocalMember);
  for (; nowMs < 200_000; nowMs += 1_000) await duty.review();
  expect(offersMs).toEqual([4_000, 19_000, 49_000, 109_000]);
  expect(duty.prober).toBeDefined();
});
