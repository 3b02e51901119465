import { expect, test } from 'vitest';
import { type LeaseAgeSeen, leaseAgeAfter } from '../../../src/core/model/lease-age.ts';

/** etcd's replies to requests that take 10 ms each: the time of the request, and the whole seconds left of three. */
function ageAfter(answers: readonly (readonly [askedMs: number, leftS: number])[]): LeaseAgeSeen | undefined {
  let age: LeaseAgeSeen | undefined;
  for (const [askedMs, leftS] of answers)
    age = leaseAgeAfter(age, { askedMs, answeredMs: askedMs + 10, grantedMs: 3_000, remainingMs: leftS * 1_000 });
  return age;
}

test.each<{ name: string; answers: readonly (readonly [number, number])[]; minAgeMs: number }>([
  { name: 'just extended by an etcd election', answers: [[0, 3]], minAgeMs: 0 },
  { name: 'renewed up to a second ago', answers: [[0, 2]], minAgeMs: 0 },
  { name: 'renewed more than a second ago', answers: [[0, 1]], minAgeMs: 1_000 },
  { name: 'renewed more than two seconds ago', answers: [[0, 0]], minAgeMs: 2_000 },
  {
    name: 'each further reply adds the time since the previous one',
    answers: [
      [0, 1],
      [100, 1],
      [200, 1],
    ],
    minAgeMs: 1_180,
  },
  {
    name: 'ages below a second are not added up, because a renewal in between would not show',
    answers: [
      [0, 2],
      [400, 2],
      [800, 2],
    ],
    minAgeMs: 0,
  },
  {
    name: 'a renewal resets the age',
    answers: [
      [0, 1],
      [100, 1],
      [200, 2],
    ],
    minAgeMs: 0,
  },
  {
    name: 'the age grows again after a renewal',
    answers: [
      [0, 1],
      [300, 1],
      [400, 2],
      [500, 1],
    ],
    minAgeMs: 1_000,
  },
  {
    name: 'replies far apart are not added up, because a renewal in between would not show',
    answers: [
      [0, 1],
      [600, 1],
    ],
    minAgeMs: 1_000,
  },
])('$name: $minAgeMs ms', ({ answers, minAgeMs }) => {
  expect(ageAfter(answers)?.minAgeMs).toBe(minAgeMs);
});

test.each([
  { name: 'is timed from the first reply that shows it', leftS: [1, 3, 3], everyMs: 100, rearm: { sinceMs: 110 } },
  {
    name: 'ends with the first reply that shows less time',
    leftS: [3, 2, 2],
    everyMs: 100,
    rearm: { sinceMs: 10, endedMs: 110 },
  },
  { name: 'is timed again after a renewal', leftS: [3, 2, 3], everyMs: 100, rearm: { sinceMs: 210 } },
  { name: 'is timed again after a gap', leftS: [3, 3], everyMs: 600, rearm: { sinceMs: 610 } },
])('an extension by an etcd election $name', ({ leftS, everyMs, rearm }) => {
  expect(ageAfter(leftS.map((left, at) => [at * everyMs, left]))?.rearm).toEqual({ grantedMs: 3_000, ...rearm });
});
