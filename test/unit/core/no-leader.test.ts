// The steps of an election. Member a decides; b was the leader.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { Vacancy } from '../../../src/core/model/observation.ts';
import { member, memory, observation, RELEASED, standby, syncOf, view, voteOf } from '../../support/core-builders.ts';
import { ruleTable } from '../../support/rule-cases.ts';

const vanished: Vacancy = { ...RELEASED, manner: 'vanished' };
const upstreamB = { host: 'b', port: 5432 };

describe('a cluster without a leader', () => {
  const streaming = standby({ upstream: upstreamB, receiverRuns: true });
  const members = [member('a'), member('b', { state: 'stopped', role: 'demoted' }), member('c')];
  const afterRelease: typeof view = (more) => view({ members, ...more });
  ruleTable([
    {
      name: 'the WAL receiver is stopped first',
      obs: observation({ postgres: streaming, vacancy: RELEASED }),
      rule: 'V10',
      steps: ['startJob'],
    },
    {
      name: 'a connecting WAL receiver counts as running',
      obs: observation({ postgres: standby({ receiverRuns: true }), vacancy: RELEASED }),
      rule: 'V10',
      steps: ['startJob'],
    },
    {
      name: 'a restarted standby that is still replaying does not vote',
      obs: observation({ postgres: standby({ replayedAll: false }), vacancy: RELEASED }),
      rule: 'V20',
      steps: [],
    },
    {
      name: 'a standby votes once it has replayed its WAL',
      obs: observation({ postgres: standby(), vacancy: RELEASED }),
      rule: 'V30',
      steps: ['putVote'],
    },
    {
      name: 'a vote about an earlier term does not count',
      obs: observation({
        postgres: standby(),
        vacancy: RELEASED,
        cluster: afterRelease({ votes: [voteOf('a', 1000, { term: 9 })] }),
      }),
      rule: 'V30',
      steps: ['putVote'],
    },
    {
      name: 'the lease deadline is awaited if its expiry was not observed',
      obs: observation({
        postgres: standby(),
        vacancy: vanished,
        cluster: afterRelease({ votes: [voteOf('a', 1000)] }),
      }),
      rule: 'V50',
      steps: [],
    },
    {
      name: 'a replica may not lead while /sync is invalid',
      obs: observation({
        postgres: standby(),
        vacancy: RELEASED,
        cluster: afterRelease({
          nonsense: [{ key: '/service/demo/sync', why: 'not JSON' }],
          term: { value: { name: 'b', timeline: 1 }, revision: 10 },
          votes: [voteOf('a', 1000), voteOf('c', 900)],
        }),
      }),
      rule: 'V45',
      steps: [],
    },
    {
      name: 'the last leader may lead while /sync is invalid',
      obs: observation({
        postgres: standby(),
        vacancy: RELEASED,
        cluster: afterRelease({
          nonsense: [{ key: '/service/demo/sync', why: 'not JSON' }],
          votes: [voteOf('a', 1000), voteOf('c', 900)],
        }),
      }),
      rule: 'V80',
      steps: ['takeKey'],
    },
    {
      name: 'the lease of an unobserved term is awaited, however the previous term ended',
      obs: observation({
        postgres: standby(),
        vacancy: { ...RELEASED, previous: { name: 'a', term: 9, leaseTtlMs: 6_000 } },
        cluster: afterRelease({ votes: [voteOf('a', 1000), voteOf('c', 900)] }),
      }),
      rule: 'V50',
      steps: [],
    },
    {
      name: 'the votes of running members are awaited',
      obs: observation({
        postgres: standby(),
        vacancy: RELEASED,
        cluster: afterRelease({ votes: [voteOf('a', 1000)] }),
      }),
      rule: 'V76',
      steps: [],
    },
    {
      name: 'the member with the most WAL acquires the leader lock',
      obs: observation({
        postgres: standby(),
        vacancy: RELEASED,
        cluster: afterRelease({ votes: [voteOf('a', 1000), voteOf('c', 900)] }),
      }),
      rule: 'V80',
      steps: ['takeKey'],
    },
    {
      name: 'a member that is behind does not acquire the leader lock',
      obs: observation({
        postgres: standby(),
        vacancy: RELEASED,
        cluster: afterRelease({ votes: [voteOf('a', 1000), voteOf('c', 1100)] }),
      }),
      rule: 'V78',
      steps: [],
    },
    {
      name: 'more WAL on an older timeline counts as behind',
      obs: observation({
        postgres: standby(),
        vacancy: RELEASED,
        cluster: afterRelease({ votes: [voteOf('a', 1000), voteOf('c', 900, { timeline: 2 })] }),
      }),
      rule: 'V78',
      steps: [],
    },
    {
      name: 'with synchronous replication only members of /sync are candidates',
      obs: observation({
        postgres: standby(),
        vacancy: vanished,
        cluster: afterRelease({ sync: { value: syncOf('b', ['c']), revision: 30 }, votes: [voteOf('a', 1000)] }),
      }),
      rule: 'V65',
      steps: [],
    },
    {
      name: 'the votes of synchronous members make it unnecessary to wait for the lease',
      obs: observation({
        postgres: standby(),
        vacancy: vanished,
        cluster: afterRelease({
          members: [member('a')],
          sync: { value: syncOf('b', ['a']), revision: 30 },
          votes: [voteOf('a', 1000)],
        }),
      }),
      rule: 'V80',
      steps: ['takeKey'],
    },
    {
      name: 'a requested candidate does not wait for better ones',
      obs: observation({
        postgres: standby(),
        vacancy: RELEASED,
        cluster: afterRelease({
          failover: { value: { candidate: 'a' }, revision: 60 },
          votes: [voteOf('a', 1000), voteOf('c', 1000)],
        }),
      }),
      rule: 'V80',
      steps: ['takeKey'],
    },
    {
      name: 'other members wait for the requested candidate',
      obs: observation({
        postgres: standby(),
        vacancy: RELEASED,
        cluster: afterRelease({
          failover: { value: { candidate: 'c' }, revision: 60 },
          votes: [voteOf('a', 1000), voteOf('c', 1000)],
        }),
      }),
      rule: 'V08',
      steps: [],
    },
  ]);

  test('the takeover is conditional on every key that it depends on, and reserves an unused timeline', () => {
    const cluster = afterRelease({
      members: [member('a')],
      sync: { value: syncOf('b', ['a']), revision: 30 },
      votes: [voteOf('a', 1000, { revision: 77 })],
      term: { value: { name: 'b', timeline: 5 }, revision: 10 },
    });
    const [step] = decide(observation({ postgres: standby(), vacancy: RELEASED, cluster }), memory()).plan.steps;
    expect(step).toMatchObject({
      takeOver: {
        syncRevision: 30,
        configRevision: 4,
        termRevision: 10,
        timeline: 6,
        sync: { leader: 'a', voters: ['b'], quorum: 0 },
        votes: [{ revision: 77 }],
      },
    });
  });
});
