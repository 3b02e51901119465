import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { contenders } from '../../../src/core/election/contenders.ts';
import { whyNoPrimary } from '../../../src/core/explain/no-primary.ts';
import { decodeRestore, encodeRestore } from '../../../src/core/layout/restore-key.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { isFreshlyUpgraded, type RestorePhase } from '../../../src/core/model/restore.ts';
import {
  at,
  configKey,
  control,
  down,
  held,
  jobOf,
  leaderKey,
  member,
  memory,
  observation,
  primary,
  RELEASED,
  standby,
  SYSTEM_ID,
  view,
  voteOf,
} from '../../support/core-builders.ts';
import { ruleTable } from '../../support/rule-cases.ts';

const RESTORED = { systemId: SYSTEM_ID, timeline: 5 };
const OTHER_ID = '7000000000000000001';

/** `restorer` is restoring the cluster. The term record is not newer than the restore key. */
function during(phase: RestorePhase, restorer: string, more: Partial<ClusterView> = {}): ClusterView {
  const restored = phase === 'starting' ? RESTORED : undefined;
  return view({
    restore: { value: { run: { id: 'r1', member: restorer, phase }, restored }, revision: 10 },
    term: { value: { name: restorer, timeline: 5 }, revision: 10 },
    ...more,
  });
}

/** The restored data has had a leader. */
function after(more: Partial<ClusterView> = {}, replacedSystemId?: string): ClusterView {
  const run = { id: 'r1', member: 'b', phase: 'starting' } as const;
  return view({ restore: { value: { run, restored: { ...RESTORED, replacedSystemId } }, revision: 9 }, ...more });
}

/** Everything is ready for a to win an election on this timeline. */
function election(timeline: number, more: Partial<ClusterView> = {}) {
  const cluster = after({ members: [member('a')], votes: [voteOf('a', 1000, { timeline })], ...more });
  return observation({ cluster, postgres: standby({ timeline }), vacancy: RELEASED });
}

const stopped = down({ state: 'shut down' });
const restoredData = down({ state: 'shut down', checkpointTimeline: 5 });
const leading = { leader: leaderKey('a') };

describe('stopping the cluster', () => {
  test('a member gives no further failsafe grant, and counts as stopped only after the last one', () => {
    const cluster = during('stopping', 'a', { config: configKey({ failsafe_mode: true }) });
    const obs = observation({ cluster, postgres: stopped });
    const grant = { kind: 'given', leader: 'b', connUrl: undefined, sinceMs: 0, untilMs: 1e12, slots: {} } as const;
    const { rule, plan } = decide({ ...obs, grant }, memory());
    expect([rule, plan.grant.kind]).toEqual(['Q25', 'refuse']);
    expect(decide(obs, memory()).rule).toBe('Q30');
  });

  ruleTable([
    {
      name: 'the primary stops',
      obs: observation({ cluster: during('stopping', 'b', leading), postgres: primary(), lease: held() }),
      rule: 'Q10',
      steps: ['startJob'],
    },
    {
      name: 'the stopped primary releases the lock instead of restarting',
      obs: observation({ cluster: during('stopping', 'b', leading), postgres: stopped, lease: held() }),
      mem: { servingTerm: 10 },
      rule: 'Q20',
      steps: ['releaseKey'],
    },
    {
      name: 'so does a leader that was elected after the request',
      obs: observation({
        cluster: during('stopping', 'b', {
          leader: leaderKey('a', 20),
          term: { value: { name: 'a', timeline: 6 }, revision: 20 },
        }),
        postgres: stopped,
        lease: held(20),
      }),
      rule: 'Q20',
      steps: ['releaseKey'],
    },
    {
      name: 'a replica keeps receiving WAL while there is a leader',
      obs: observation({ cluster: during('stopping', 'b', { leader: leaderKey('b') }), postgres: standby() }),
      rule: 'Q30',
      steps: [],
    },
    {
      name: 'a replica stops instead of voting',
      obs: observation({ cluster: during('stopping', 'b'), postgres: standby() }),
      rule: 'Q10',
      steps: ['startJob'],
    },
    {
      name: 'the restoring member stays down while it switches',
      obs: observation({ cluster: during('switching', 'a'), postgres: restoredData }),
      rule: 'Q30',
      steps: [],
    },
    {
      name: 'other members stay down until the restored data has a leader',
      obs: observation({ cluster: during('starting', 'b'), postgres: stopped }),
      rule: 'Q30',
      steps: [],
    },
  ]);

  test('only a clean shutdown is published as the end of the WAL', () => {
    const steps = (postgres: typeof stopped) =>
      decide(observation({ cluster: during('stopping', 'b', leading), postgres, lease: held() }), memory()).plan.steps;
    expect(steps(stopped)).toMatchObject([{ kind: 'releaseKey', optime: at(900) }]);
    expect(steps(down())).toMatchObject([{ kind: 'releaseKey', optime: undefined }]);
  });

  test('preparing a copy does not affect the primary', () => {
    const obs = observation({ cluster: during('preparing', 'a', leading), postgres: primary(), lease: held() });
    expect(decide(obs, memory()).rule).toMatch(/^P/);
  });

  test('the missing primary is explained', () => {
    expect(whyNoPrimary(during('switching', 'b'))?.hint).toContain('restore --resume');
  });
});

describe('starting the restored data', () => {
  test('its member acquires the lock on the restored timeline', () => {
    const { rule, plan } = decide(observation({ cluster: during('starting', 'a'), postgres: restoredData }), memory());
    expect([rule, plan.steps]).toMatchObject(['Q40', [{ kind: 'takeKey', takeOver: { timeline: 5 } }]]);
  });

  test('a pending repair of the replaced data does not apply to it', () => {
    const mem = memory({ reclone: { cause: 'broken', why: '', fromLeader: false } });
    expect(
      decide(observation({ cluster: during('starting', 'a'), postgres: restoredData }), mem).memory.reclone,
    ).toBeUndefined();
  });

  test('only data of the replaced cluster is moved aside, and only once its server has stopped', () => {
    const cluster = after({ leader: leaderKey('b') }, OTHER_ID);
    const replaced = down({ systemId: OTHER_ID }, true);
    const servers = [restoredData, { ...standby(), data: replaced.data }, replaced];
    const jobs = servers.map((postgres) => jobOf(decide(observation({ cluster, postgres }), memory()))?.kind);
    expect(jobs).toEqual([undefined, 'stop', 'setAside']);
  });

  test.each([
    ['other data', during('starting', 'a'), stopped],
    ['data that was not shut down cleanly', during('starting', 'a'), down({ checkpointTimeline: 5 })],
    ['a timeline that is not reserved', during('starting', 'a', { term: view().term }), restoredData],
    ['a timeline that was not restored', during('starting', 'a', { term: view().term }), stopped],
    ['maintenance mode', during('starting', 'a', { config: configKey({ pause: true }) }), restoredData],
  ])('the lock is not acquired with %s', (_, cluster, postgres) => {
    expect(decide(observation({ cluster, postgres }), memory()).rule).not.toBe('Q40');
  });

  ruleTable([
    {
      name: 'data of the replaced cluster is moved aside',
      obs: observation({
        cluster: after({ leader: leaderKey('b') }, OTHER_ID),
        postgres: down({ systemId: OTHER_ID }),
      }),
      rule: 'Q50',
      steps: ['startJob'],
    },
    {
      name: 'it stays while there is nothing to clone',
      obs: observation({ cluster: after({}, OTHER_ID), postgres: down({ systemId: OTHER_ID }) }),
      rule: 'Q50',
      steps: [],
    },
    {
      name: 'data of any other cluster is still refused',
      obs: observation({ cluster: after({ leader: leaderKey('b') }), postgres: down({ systemId: OTHER_ID }) }),
      rule: 'G10',
      steps: ['exit'],
    },
  ]);
});

describe('after a restore', () => {
  ruleTable([
    { name: 'restored data wins an election', obs: election(5), rule: 'V80', steps: ['takeKey'] },
    { name: 'discarded data does not', obs: election(4), rule: 'V37', steps: [] },
    {
      name: 'not even by manual failover',
      obs: election(4, { failover: { value: { candidate: 'a' }, revision: 60 } }),
      rule: 'V37',
      steps: [],
    },
    {
      name: 'a restore of an earlier cluster with this name is ignored',
      obs: election(1, {
        restore: { value: { run: undefined, restored: { systemId: OTHER_ID, timeline: 5 } }, revision: 9 },
      }),
      rule: 'V80',
      steps: ['takeKey'],
    },
  ]);

  test('others do not wait for a member with discarded data', () => {
    const members = [member('a', { timeline: 4, xlogLocation: at(9000) })];
    const [only] = contenders({ view: after({ members }), peers: new Map(), maximumLagBytes: 0, checkTimeline: false });
    expect(only?.rank).toBeUndefined();
  });
});

test('the restore key is read back as written', () => {
  const record = { run: { id: 'r1', member: 'a', phase: 'starting' }, restored: RESTORED } as const;
  expect(decodeRestore(encodeRestore(record))).toEqual({ value: record });
});

test('data counts as freshly upgraded only if it has not run since', () => {
  const restored = { ...RESTORED, checkpoint: '0/384' };
  const cluster = view({ restore: { value: { run: undefined, restored }, revision: 9 } });
  const changes = [{}, { state: 'in production' }, { checkpointTimeline: 6 }] as const;
  const results = changes.map((change) =>
    isFreshlyUpgraded(cluster, control({ state: 'shut down', checkpointTimeline: 5, ...change })),
  );
  expect(results).toEqual([true, false, false]);
});
