// Rules that wait, clean up or leave something alone. Their effect shows only when they are missing.
import { describe } from 'vitest';
import { NO_HEALTH } from '../../../src/core/model/health.ts';
import { unknown } from '../../../src/core/model/seen.ts';
import {
  at,
  down,
  held,
  leaderKey,
  member,
  NOW_MS,
  observation,
  voteOf,
  postgres,
  primary,
  standby,
  view,
} from '../../support/core-builders.ts';
import { type RuleCase, ruleTable } from '../../support/rule-cases.ts';

const silent = unknown('etcd is unreachable');
const armed = { kind: 'armed', term: 10, leaseId: 'lease-leader', deadlineMs: NOW_MS + 2_000 } as const;
const ledByB = view({ leader: leaderKey('b'), members: [member('a'), member('b', { role: 'primary' }), member('c')] });
const ledByA = view({ leader: leaderKey('a') });
const voted = [voteOf('a', 1000)];

const CASES: readonly RuleCase[] = [
  {
    name: 'a bootstrap request is answered once the cluster serves',
    obs: observation({ postgres: primary(), lease: held(), cluster: view({ leader: leaderKey('a') }) }),
    mem: { bootstrapRequest: 7, servingTerm: 10 },
    rule: 'B20',
    steps: ['answer'],
  },
  {
    name: 'a leader whose data is gone releases the lock',
    obs: observation({
      postgres: postgres({ postmaster: undefined, data: { kind: 'empty' } }),
      lease: held(),
      cluster: view({ leader: leaderKey('a') }),
    }),
    mem: { servingTerm: 10, role: 'primary' },
    rule: 'B05',
    steps: ['releaseKey'],
  },
  {
    name: 'PostgreSQL is not restarted after a release with an unknown outcome',
    obs: observation({ postgres: down(), lease: held(), cluster: ledByA, unsettled: new Set(['release']) }),
    mem: { servingTerm: 10 },
    rule: 'L15',
    steps: ['releaseKey'],
  },
  {
    name: 'a standby is not promoted after a release with an unknown outcome',
    obs: observation({
      postgres: standby(),
      lease: held(),
      cluster: view({ leader: leaderKey('a'), term: { value: { name: 'a', timeline: 2 }, revision: 10 } }),
      unsettled: new Set(['release']),
    }),
    rule: 'L15',
    steps: ['releaseKey'],
  },
  {
    name: 'the candidate of a switchover does not lead without all of the old leader’s WAL',
    obs: observation({
      postgres: standby(),
      cluster: view({
        votes: voted,
        failover: { value: { leader: 'b', candidate: 'a' }, revision: 30 },
        status: { ...view().status, optime: at(2_000_000) },
        last: { value: { name: 'b', term: 10, timeline: 1, lsn: at(2_000_000), final: true }, revision: 31 },
      }),
      vacancy: { sinceMs: NOW_MS - 100, previous: { name: 'b', term: 10, leaseTtlMs: 6_000 }, manner: 'released' },
    }),
    mem: { candidateSinceMs: NOW_MS - 5_000, vote: { term: 10, position: { timeline: 1, lsn: at(1000) } } },
    rule: 'V70',
    steps: [],
  },
  {
    name: 'the guard of a lost lease stays armed while backends outlive their postmaster',
    obs: observation({
      postgres: { ...down({ state: 'in production' }), health: { ...NO_HEALTH, leftovers: 2 } },
      lease: { kind: 'lost', term: 10, why: 'the key is gone' },
      cluster: view(),
    }),
    rule: 'H10',
    steps: ['fence'],
  },
  {
    name: 'backends that outlive their postmaster are killed even during a checkpoint job',
    obs: observation({
      postgres: { ...down({ state: 'in production' }), health: { ...NO_HEALTH, leftovers: 2 } },
      lease: { kind: 'lost', term: 10, why: 'the key is gone' },
      cluster: view(),
      job: { job: { kind: 'checkpoint' }, startedMs: 0, deadlineMs: 2 * NOW_MS, progress: undefined, cancelled: false },
    }),
    rule: 'H10',
    steps: ['fence'],
  },
  {
    name: 'the old leader stays down while the candidate acquires the lock',
    obs: observation({ postgres: down({ state: 'shut down' }), cluster: view() }),
    mem: {
      switchover: {
        term: 10,
        revision: 5,
        candidate: 'b',
        shutdownLsn: at(900),
        stoppedMs: NOW_MS - 300,
        releasedMs: NOW_MS - 100,
      },
    },
    rule: 'D30',
    steps: [],
  },
  {
    name: 'a failed start is not retried at once',
    obs: observation({ postgres: down({ state: 'shut down in recovery' }, true), cluster: ledByB }),
    mem: { holdOffMs: NOW_MS + 700, role: 'replica' },
    rule: 'D40',
    steps: [],
  },
  {
    name: 'a primary under the guard of the previous agent keeps running until etcd answers',
    obs: observation({ postgres: primary(), guard: armed, cluster: silent }),
    rule: 'F20',
    steps: [],
  },
  {
    name: 'the guard of a stopped server is disarmed',
    obs: observation({ postgres: down({ state: 'shut down' }), guard: armed, cluster: ledByB }),
    rule: 'F50',
    steps: ['disarmGuard'],
  },
  {
    name: 'a standby under an armed guard is killed first, because a promotion may be pending',
    obs: observation({ postgres: standby(), guard: armed, cluster: ledByB }),
    rule: 'F50',
    steps: ['fence', 'disarmGuard'],
  },
  {
    name: 'there is no election while another member initializes the cluster',
    obs: observation({
      postgres: standby(),
      cluster: view({ initialize: { value: '', revision: 3 }, bootstrapper: 'c', votes: voted }),
    }),
    mem: { vote: { term: 10, position: { timeline: 1, lsn: at(1000) } } },
    rule: 'V40',
    steps: [],
  },
  {
    name: 'a member beyond maximum_lag_on_failover does not lead',
    obs: observation({
      postgres: standby(),
      cluster: view({ votes: voted, status: { optime: at(1000 + 1_048_577), slots: {}, retainSlots: [] } }),
      vacancy: {
        sinceMs: NOW_MS - 5_000,
        previous: { name: 'b', term: 10, leaseTtlMs: 6_000 },
        manner: 'expired',
      },
    }),
    mem: { candidateSinceMs: NOW_MS - 5_000 },
    rule: 'V70',
    steps: [],
  },
  {
    name: 'a shutdown cancels the running job first',
    obs: observation({
      postgres: standby(),
      cluster: ledByB,
      requests: [{ kind: 'shutdown', id: 1 }],
      job: {
        job: { kind: 'recoverCrash' },
        startedMs: NOW_MS - 500,
        deadlineMs: NOW_MS + 10_000,
        progress: undefined,
        cancelled: false,
      },
    }),
    rule: 'X10',
    steps: ['cancelJob'],
  },
];

describe('a preventive rule', () => {
  ruleTable(CASES);
});
