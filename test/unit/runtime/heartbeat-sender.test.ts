import { beforeEach, expect, test } from 'vitest';
import type { Beat } from '../../../src/core/model/leader-signs.ts';
import { type Leading, HeartbeatSender } from '../../../src/runtime/heartbeat-sender.ts';
import { FakeClock } from '../../support/runtime-ports.ts';

let clock: FakeClock;
let leading: Leading | undefined;
let heartbeat: HeartbeatSender;
let told: (Beat | undefined)[];
const listener = (beat: Beat | undefined): void => {
  told.push(beat);
};

beforeEach(() => {
  clock = new FakeClock();
  leading = { term: 7, renewMs: 1_000, isRenewed: true };
  heartbeat = new HeartbeatSender(clock, () => leading);
  told = [];
});

const states = (): readonly (string | undefined)[] => told.map((beat) => beat?.state);

test('whoever listens is told at once, and then four times a second', async () => {
  heartbeat.listen(listener);
  expect(told).toEqual([{ term: 7, renewMs: 1_000, state: 'leads' }]);
  await clock.advance(1_000);
  expect(states()).toEqual(['leads', 'leads', 'leads', 'leads', 'leads']);
});

test('nobody can listen to a member that holds no lease', () => {
  leading = undefined;
  expect(heartbeat.listen(listener)).toBeUndefined();
  expect(told).toEqual([]);
});

test('a stop on purpose is told at once, and once', async () => {
  heartbeat.listen(listener);
  await clock.advance(250);
  told = [];
  heartbeat.say('stopping');
  heartbeat.say('stopping');
  expect(states()).toEqual(['stopping']);
});

test('a lease that is not renewed for now is not told as one that leads', async () => {
  heartbeat.listen(listener);
  leading = { term: 7, renewMs: 1_000, isRenewed: false };
  await clock.advance(250);
  expect(states()).toEqual(['leads', 'withheld']);
});

test('F27: a stop on purpose stays one while the lease is not renewed', async () => {
  heartbeat.listen(listener);
  heartbeat.say('stopping');
  leading = { term: 7, renewMs: 1_000, isRenewed: false };
  await clock.advance(250);
  expect(states()).toEqual(['leads', 'stopping', 'stopping']);
});

test('F27: a stop on purpose is told at once also to who came after an earlier one', () => {
  const stop = heartbeat.listen(listener);
  heartbeat.say('stopping');
  stop?.();
  heartbeat.say('leads');
  told = [];
  heartbeat.listen(listener);
  heartbeat.say('stopping');
  expect(states()).toEqual(['leads', 'stopping']);
});

test('what has changed is told at once to everybody, though somebody else has just come and knows it', () => {
  heartbeat.listen(listener);
  leading = { term: 7, renewMs: 1_000, isRenewed: false };
  heartbeat.listen(() => undefined);
  heartbeat.say('leads');
  expect(states()).toEqual(['leads', 'withheld']);
});

test('the stream ends with the lease', async () => {
  heartbeat.listen(listener);
  leading = undefined;
  await clock.advance(1_000);
  expect(states()).toEqual(['leads', undefined]);
});

test('who has stopped listening is told nothing, and without listeners nothing is done', async () => {
  const stop = heartbeat.listen(listener);
  stop?.();
  await clock.advance(1_000);
  expect(states()).toEqual(['leads']);
  heartbeat.listen(listener);
  expect(states()).toEqual(['leads', 'leads']);
});

test('the end of the agent ends every stream', () => {
  heartbeat.listen(listener);
  heartbeat.stop();
  expect(states()).toEqual(['leads', undefined]);
});
