import { expect, test } from 'vitest';
import type { PeerAnswer } from '../../../src/core/model/observation.ts';
import { seen, unknown } from '../../../src/core/model/seen.ts';
import { AgentChecks } from '../../../src/runtime/peers/agent-checks.ts';
import { peerStatus } from '../../support/core-builders.ts';
import { FakeClock } from '../../support/runtime-ports.ts';

const B = [{ name: 'b', apiUrl: 'http://b:8008' }];
const ANSWERS = seen(peerStatus(), 0);
const REFUSED = unknown('connection refused');
const HANGS = { ...unknown('no answer'), wasConnected: true };

/** Runs one cycle a second for each answer. */
async function checking(...answers: readonly PeerAnswer[]) {
  const clock = new FakeClock();
  const counts = { asked: 0, woken: 0 };
  let current: PeerAnswer = ANSWERS;
  const probe = (): Promise<PeerAnswer> => {
    counts.asked += 1;
    return Promise.resolve(current);
  };
  const checks = new AgentChecks({ clock, peers: { probe }, wake: () => (counts.woken += 1) });
  for (current of answers) {
    checks.keep(B);
    await Promise.resolve().then(() => clock.advance(0));
    await clock.advance(1_000);
  }
  return { checks, counts, silence: checks.silences().get('b') };
}

test('an agent that answers is asked in every second cycle, and starts none', async () => {
  expect(await checking(ANSWERS, ANSWERS, ANSWERS, ANSWERS)).toMatchObject({
    counts: { asked: 2, woken: 0 },
    silence: undefined,
  });
});

test('an answer without a WAL position counts', async () => {
  expect((await checking({ ...REFUSED, hasAgentAnswered: true })).silence).toBeUndefined();
});

test('an agent hangs only if it has refused no connection', async () => {
  expect((await checking(HANGS, HANGS, HANGS)).silence).toMatchObject({ forMs: 2_000, isHung: true });
  expect((await checking(REFUSED, HANGS, HANGS)).silence).toMatchObject({ forMs: 2_000, isHung: false });
});

test('a silence ends with an answer, or with the checks', async () => {
  expect((await checking(HANGS, HANGS, ANSWERS)).silence).toBeUndefined();
  const { checks } = await checking(HANGS);
  checks.keep([]);
  expect(checks.silences().size).toBe(0);
});
