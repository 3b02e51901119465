import { expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { FinishedJob } from '../../../src/core/model/job.ts';
import {
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  patroniMember,
  postgres,
  view,
} from '../../support/core-builders.ts';

const SETTINGS = { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false };
const PROMOTION: FinishedJob = {
  job: { kind: 'promote', term: 10, aboveTimeline: 1, settings: SETTINGS },
  outcome: {
    kind: 'done',
    facts: { timeline: 2, promotion: { sentMs: NOW_MS - 90, openMs: NOW_MS - 30 } },
  },
  startedMs: NOW_MS - 140,
  endedMs: NOW_MS - 20,
};

const evidenceOf = (ended: FinishedJob) =>
  decide(
    observation({ postgres: postgres(), lease: held(10, { takenMs: NOW_MS - 200 }), ended }),
    memory(),
  ).events.find(({ kind }) => kind === 'postgres.promoted')?.evidence;

test('records how long ago the lock was acquired, the promotion was requested and writes were accepted', () => {
  expect(evidenceOf(PROMOTION)).toEqual({
    tookMs: 120,
    reign: 10,
    keyAgoMs: 200,
    timeline: 2,
    sentAgoMs: 90,
    openAgoMs: 30,
  });
});

test('omits what the job did not report', () => {
  const ended: FinishedJob = { ...PROMOTION, outcome: { kind: 'done', facts: {} } };
  expect(evidenceOf(ended)).toEqual({ tookMs: 120, reign: 10, keyAgoMs: 200 });
});

test('wakes the Patroni members that will stream from this one, once the promotion has succeeded', () => {
  const members = [
    member('a', { role: 'primary' }),
    member('kornak'),
    patroniMember('direct'),
    patroniMember('cascaded', { tags: { replicatefrom: 'direct' } }),
    patroniMember('orphan', { tags: { replicatefrom: 'gone' } }),
    patroniMember('archive', { tags: { nostream: true } }),
  ];
  const woken = (ended: FinishedJob | undefined) => {
    const obs = observation({
      postgres: postgres(),
      lease: held(),
      cluster: view({ leader: leaderKey('a'), members }),
      ended,
    });
    return decide(obs, memory()).plan.wakePeers?.map(({ name }) => name);
  };
  expect(woken(PROMOTION)).toEqual(['direct', 'orphan']);
  expect(woken({ ...PROMOTION, outcome: { kind: 'failed', why: 'a test' } })).toEqual([]);
  expect(woken(undefined)).toEqual([]);
});
