import { beforeEach, expect, test } from 'vitest';
import type { Beat } from '../../../src/core/model/leader-signs.ts';
import { type Leading, HeartbeatSender } from '../../../src/runtime/peers/heartbeat-sender.ts';
import { FakeClock } from '../../support/runtime-ports.ts';

let clock: FakeClock;
let leading: Leading | undefined;
let heartbeat: HeartbeatSender;
let reported: (Beat | undefined)[];
const listener = (beat: Beat | undefined): void => {
  reported.push(beat);
};

beforeEach(() => {
  clock = new FakeClock();
  leading = { term: 7, renewMs: 1_000, isRenewed: true };
  heartbeat = new HeartbeatSender(clock, () => leading);
  reported = [];
});

const states = (): readonly (string | undefined)[] => reported.map((beat) => beat?.state);

test('a listener gets a beat immediately, and then four a second', async () => {
  heartbeat.listen(listener);
  expect(reported).toEqual([{ term: 7, renewMs: 1_000, state: 'leads' }]);
  await clock.advance(1_000);
  expect(states()).toEqual(['leads', 'leads', 'leads', 'leads', 'leads']);
});

test('a member without a lease has no heartbeat', () => {
  leading = undefined;
  expect(heartbeat.listen(listener)).toBeUndefined();
  expect(reported).toEqual([]);
});

test('a planned stop is sent immediately, and only once', async () => {
  heartbeat.listen(listener);
  await clock.advance(250);
  reported = [];
  heartbeat.say('stopping');
  heartbeat.say('stopping');
  expect(states()).toEqual(['stopping']);
});

test('a lease that is not being renewed is reported as withheld', async () => {
  heartbeat.listen(listener);
  leading = { term: 7, renewMs: 1_000, isRenewed: false };
  await clock.advance(250);
  expect(states()).toEqual(['leads', 'withheld']);
});

test('F27: a planned stop is still reported while the lease is not renewed', async () => {
  heartbeat.listen(listener);
  heartbeat.say('stopping');
  leading = { term: 7, renewMs: 1_000, isRenewed: false };
  await clock.advance(250);
  expect(states()).toEqual(['leads', 'stopping', 'stopping']);
});

test('F27: a planned stop is sent immediately to a listener that connected after an earlier stop', () => {
  const stop = heartbeat.listen(listener);
  heartbeat.say('stopping');
  stop?.();
  heartbeat.say('leads');
  reported = [];
  heartbeat.listen(listener);
  heartbeat.say('stopping');
  expect(states()).toEqual(['leads', 'stopping']);
});

test('a change is sent to existing listeners when a new listener connects', () => {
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

test('a listener that unsubscribed gets no more beats', async () => {
  const stop = heartbeat.listen(listener);
  stop?.();
  await clock.advance(1_000);
  expect(states()).toEqual(['leads']);
  heartbeat.listen(listener);
  expect(states()).toEqual(['leads', 'leads']);
});

test('stopping the agent ends every stream', () => {
  heartbeat.listen(listener);
  heartbeat.stop();
  expect(states()).toEqual(['leads', undefined]);
});
