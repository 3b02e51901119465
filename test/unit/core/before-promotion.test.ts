// What a standby does ahead of its promotion, to shorten it.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { StandbyStatus } from '../../../src/core/model/local-postgres.ts';
import { seen } from '../../../src/core/model/seen.ts';
import {
  at,
  configKey,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  standby,
  STREAMING,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const SETTINGS = { synchronous_mode: true, postgresql: { use_pg_rewind: true } };
const upstream = { host: 'b', port: 5432 };

const sync = (leader: string, voters: string[], quorum = 0) => ({
  value: syncOf(leader, voters, quorum),
  revision: 20,
});

function decided(more: Partial<ClusterView>, status: Partial<StandbyStatus> = {}) {
  const cluster = view({ config: configKey(SETTINGS), sync: sync('b', ['a']), ...more });
  const postgres = standby({ upstream, ...status });
  return decide(observation({ postgres, cluster }), memory({ role: 'replica', isCutOff: false }));
}

function jobOf({ plan }: ReturnType<typeof decide>) {
  const [step] = plan.steps;
  return step?.kind === 'startJob' && 'settings' in step.job ? step.job : undefined;
}

describe('the job that stops the WAL receiver', () => {
  test.each([0, 1])('has the settings that the promotion will have, with quorum %i', (quorum) => {
    const cutOff = jobOf(decided({ sync: sync('c', ['a', 'b'], quorum) }));
    const elected = view({
      config: configKey(SETTINGS),
      leader: leaderKey('a'),
      term: { value: { name: 'a', timeline: 2 }, revision: 10 },
      sync: sync('a', ['b', 'c'], quorum),
    });
    const obs = observation({ postgres: standby(), cluster: elected, lease: held() });
    const promote = jobOf(decide(obs, memory({ role: 'replica' })));
    expect([cutOff?.kind, promote?.kind]).toEqual(['cutOff', 'promote']);
    expect(cutOff?.settings.syncNames).toBeDefined();
    expect(cutOff?.settings).toEqual(promote?.settings);
  });

  test('sets no synchronous standbys on a member that is not synchronous', () => {
    expect(jobOf(decided({ sync: sync('b', ['c']) }))).toMatchObject({
      kind: 'cutOff',
      settings: { syncNames: undefined },
    });
  });
});

test.each([
  { mode: true, listed: sync('b', ['a']), names: '2 (b,c)' },
  { mode: 'quorum', listed: sync('b', ['a', 'c'], 1), names: 'ANY 2 (b,c)' },
])(
  "a switchover's candidate loads $names early, which saves a reload before the promotion",
  ({ mode, listed, names }) => {
    const config = configKey({ ...SETTINGS, synchronous_mode: mode });
    const kornak = { protocol: 1, can: [] };
    const members = [
      member('a', { kornak }),
      member('b', { role: 'primary', state: 'stopping', kornak }),
      member('c', { kornak }),
    ];
    const failover = { value: { leader: 'b', candidate: 'a' }, revision: 60 };
    const decision = decided({ leader: leaderKey('b'), members, failover, config, sync: listed });
    expect(decision.rule).toBe('R22');
    expect(jobOf(decision).settings.syncNames).toBe(names);
  },
);

describe('after the leader reports a crash', () => {
  const membersWith = (synchronousCommit: string) => [
    member('a'),
    member('b', { role: 'primary', state: 'crashed', kornak: { protocol: 1, can: [], synchronousCommit } }),
    member('c'),
  ];
  const crashed = { leader: leaderKey('b'), members: membersWith('on') };

  test.each([
    { voters: ['a'], quorum: 0 },
    { voters: ['a', 'c'], quorum: 1 },
  ])('R22: a standby in /sync disconnects before the lock is released, with quorum $quorum', ({ voters, quorum }) => {
    const decision = decided({ ...crashed, sync: sync('b', voters, quorum) });
    expect([decision.rule, jobOf(decision)?.kind]).toEqual(['R22', 'cutOff']);
  });

  test.each([
    { name: 'still streams', status: STREAMING },
    { name: 'would have to restart', status: { serverVersion: 120_020 } },
    { name: 'has much to replay', status: { receivedLsn: at(100_000_000) } },
    { name: 'may lack commits', more: { members: membersWith('local') } },
    { name: 'is asynchronous', more: { sync: sync('b', ['c']) } },
    {
      name: 'expects a restart in place',
      more: { config: configKey({ ...SETTINGS, kornak: { failover_on_crash: false } }) },
    },
  ])('a standby keeps its upstream if it $name', ({ more, status }) => {
    expect(decided({ ...crashed, ...more }, status).rule).not.toBe('R22');
  });

  const { self } = observation();
  const server = standby({ upstream });
  const full = {
    use: 'wal',
    path: '/wal',
    state: 'full',
    sinceMs: NOW_MS - 60_000,
    freeBytes: 0,
    why: undefined,
  } as const;
  test.each([
    { name: 'is tagged nofailover', more: { self: { ...self, tags: { nofailover: true } } } },
    { name: 'does not use pg_rewind', more: { self: { ...self, overrides: { usePgRewind: false } } } },
    {
      name: 'has a full disk',
      more: { postgres: { ...server, health: { ...server.health, storage: seen([full], NOW_MS) } } },
    },
  ])('a member keeps its upstream if it $name', ({ more }) => {
    const cluster = view({ config: configKey(SETTINGS), sync: sync('b', ['a']), ...crashed });
    const obs = observation({ postgres: server, cluster, ...more });
    expect(decide(obs, memory({ role: 'replica', isCutOff: false })).rule).not.toBe('R22');
  });
});
