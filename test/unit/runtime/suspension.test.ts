import { beforeEach, expect, test } from 'vitest';
import { NO_HEALTH } from '../../../src/core/model/health.ts';
import { Suspension } from '../../../src/runtime/lease/suspension.ts';
import { primary } from '../../support/core-builders.ts';
import { FakeClock } from '../../support/runtime-ports.ts';

const { postmaster } = primary();
let clock, isStopped, suspension;

beforeEach(() => {
  clock = new FakeClock();
  isStopped = false;
  const signals = {
    suspend: () => (isStopped = true),
    resume: () => (isStopped = false),
    isSuspended: () => isStopped,
  };
  suspension = new Suspension({ postgres: { suspension: signals }, clock });
});

function silentSince(silentSinceMs) {
  const health = { ...NO_HEALTH, server: { ...NO_HEALTH.server, silentSinceMs } };
  return suspension.review({ ...primary(), health }).health.server.silentSinceMs;
}

test('silence counts only from the end of a suspension', async () => {
  const beganMs = clock.nowMs;
  expect(silentSince(beganMs - 100)).toBe(beganMs - 100);
  suspension.begin(postmaster);
  await clock.advance(8_000);
  expect(silentSince(beganMs)).toBe(clock.nowMs);
  suspension.resume();
  await clock.advance(6_000);
  expect([isStopped, silentSince(beganMs)]).toEqual([false, beganMs + 8_000]);
});

test('a suspension ends with its postmaster', () => {
  suspension.begin(postmaster);
  suspension.review({ ...primary(), postmaster: undefined });
  expect(suspension.sinceMs()).toBeUndefined();
});

test('a new agent takes over a stopped postmaster', () => {
  isStopped = true;
  suspension.review(primary());
  expect(suspension.sinceMs()).toBe(clock.nowMs);
});

test('a postmaster that someone else stops later is hung', () => {
  suspension.review(primary());
  isStopped = true;
  expect([silentSince(1), suspension.sinceMs()]).toEqual([1, undefined]);
});
