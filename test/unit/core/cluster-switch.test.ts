// What the agents enforce during a switchover between two clusters.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { encodeClusterSwitch } from '../../../src/core/layout/cluster-switch-key.ts';
import { decodeCluster } from '../../../src/core/layout/decode-cluster.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import { type ClusterSwitch, inheritedTimeline, withStandbySection } from '../../../src/core/model/cluster-switch.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { StandbyStatus } from '../../../src/core/model/local-postgres.ts';
import { operationRefusals } from '../../../src/core/config-change/new-refusals.ts';
import { keyOf } from '../../../src/features/health/verdict.ts';
import { healthyView, verdictFor } from '../../support/alert-builders.ts';
import {
  at,
  configKey,
  down,
  held,
  leaderKey,
  member,
  memory,
  observation,
  physicalSlot,
  primary,
  RELEASED,
  standby,
  syncOf,
  SYSTEM_ID,
  view,
  voteOf,
} from '../../support/core-builders.ts';
import { ruleTable } from '../../support/rule-cases.ts';

const DEMOTED: ClusterSwitch = {
  id: '1',
  role: 'source',
  phase: 'demoted',
  source: 'east',
  target: 'west',
  systemId: SYSTEM_ID,
  primary: 'a',
  timeline: 1,
  forward: { host: 'east' },
  reverse: { host: 'west', restore_command: 'fetch' },
  address: {},
  archive: '/backups shop',
};
const PROMOTING: ClusterSwitch = {
  ...DEMOTED,
  role: 'target',
  phase: 'promoting',
  final: { timeline: 1, lsn: at(1001) },
};
const DONE: ClusterSwitch = { ...PROMOTING, phase: 'done' };
const LEADING = { leader: leaderKey('a') };
const MANUAL = { failover: { value: { candidate: 'a' }, revision: 60 } };

function during(record: ClusterSwitch, more: Partial<ClusterView> = {}): ClusterView {
  return view({
    config: configKey(withStandbySection({}, record)),
    clusterSwitch: { value: record, revision: 50 },
    ...more,
  });
}

function election(record: ClusterSwitch, more: Partial<ClusterView> = {}, status: Partial<StandbyStatus> = {}) {
  const cluster = during(record, { members: [member('a')], votes: [voteOf('a', 1000)], ...more });
  return observation({ cluster, postgres: standby(status), vacancy: RELEASED });
}

describe('the target', () => {
  const reached = { ...PROMOTING, final: { timeline: 1, lsn: at(1000) } };
  const wins = { rule: 'V80', steps: ['takeKey'] } as const;
  const stays = { rule: 'V38', steps: [] } as const;
  ruleTable([
    { name: 'a member at the final position is elected', obs: election(reached), ...wins },
    { name: 'one before it is not', obs: election(PROMOTING), ...stays },
    { name: 'not by manual failover', obs: election(PROMOTING, MANUAL), ...stays },
    {
      name: 'nor by a direct handover',
      obs: election(PROMOTING, { votes: [], members: [member('a', { kornak: { protocol: 1, can: [] } })] }),
      rule: 'V30',
      steps: ['putVote'],
    },
    {
      name: 'unreadable WAL does not count',
      obs: election(reached, {}, { hasUnreadableWal: true, replayedLsn: at(900) }),
      ...stays,
    },
    { name: 'the limit outlasts the switchover', obs: election(DONE), ...stays },
    { name: 'a manual failover then overrides it', obs: election(DONE, MANUAL), ...wins },
    { name: 'a major upgrade ends it', obs: election({ ...DONE, systemId: '1' }), ...wins },
    { name: 'so does abandoning', obs: election({ ...DONE, phase: 'abandoned' }), ...wins },
    {
      name: 'a term from before the permission never promotes',
      obs: observation({ cluster: during(reached, LEADING), postgres: standby(), lease: held() }),
      rule: 'C25',
      steps: ['releaseKey'],
    },
  ]);
});

describe('the source', () => {
  const lease = held(10, { unguarded: true });
  const stopped = down({ state: 'shut down' }, true);
  const led = during(DEMOTED, {
    leader: leaderKey('b'),
    members: [member('a'), member('b', { role: 'standby_leader' })],
  });
  ruleTable([
    {
      name: 'runs a checkpoint first',
      obs: observation({
        cluster: during({ ...DEMOTED, phase: 'prepared' }, LEADING),
        postgres: primary(),
        lease: held(),
      }),
      rule: 'C05',
      steps: ['startJob'],
    },
    {
      name: 'does not repair a former primary',
      obs: observation({ cluster: led, postgres: stopped }),
      rule: 'D70',
      steps: ['startJob'],
    },
    {
      name: 'refuses a reinit',
      obs: observation({
        cluster: led,
        postgres: standby(),
        requests: [{ kind: 'reinitialize', id: 1, force: true, fromLeader: false }],
      }),
      rule: 'N10',
      steps: ['answer'],
    },
    {
      name: 'elects no primary, whatever configuration an agent has',
      obs: election(DEMOTED, { config: configKey() }),
      rule: 'V38',
      steps: [],
    },
  ]);

  test('starts its leader without an upstream', () => {
    const { plan } = decide(observation({ cluster: during(DEMOTED, LEADING), postgres: stopped, lease }), memory());
    expect(plan.steps).toMatchObject([{ job: { kind: 'startStandby', follow: undefined } }]);
    expect(plan.steps[0]).toHaveProperty('job.settings.recovery', {});
  });

  test('alerts that it has no primary', () => {
    const { findings } = verdictFor({ view: healthyView({ clusterSwitch: { value: DEMOTED, revision: 50 } }) });
    expect(findings.map(keyOf)).toContain('no_primary/');
  });

  test('keeps /sync and its slots', () => {
    const cluster = during(DEMOTED, { ...LEADING, sync: { value: syncOf('a', ['b']), revision: 20 } });
    const postgres = standby({ slots: [physicalSlot('feed', { kind: 'logical', active: false })] });
    const { rule, plan } = decide(observation({ cluster, postgres, lease }), memory({ remoteGiven: '' }));
    expect(rule).toBe('C70');
    expect(plan.steps.filter(({ kind }) => kind === 'deleteSync' || kind === 'dropSlot')).toEqual([]);
  });
});

test.each([
  [DEMOTED, {}, 'west'],
  [{ ...PROMOTING, phase: 'prepared' }, {}, 'east'],
  [PROMOTING, { standby_cluster: { host: 'other' } }, undefined],
  [DONE, { standby_cluster: { host: 'other' } }, 'other'],
] as const)('an unfinished record overrides /config (%#)', (record, config, host) => {
  const keys = keysFor('service', 'shop');
  const values = { [keys.config]: JSON.stringify(config), [keys.clusterSwitch]: encodeClusterSwitch(record) };
  const stored = Object.entries(values).map(([key, value]) => ({ key, value, modRevision: 1, leaseId: undefined }));
  const decoded = decodeCluster(stored, 1, keys);
  expect(decoded.clusterSwitch?.value).toEqual(record);
  expect(decoded.config.value?.standbyCluster?.host).toBe(host);
});

test('only changes of standby_cluster are refused', () => {
  expect(operationRefusals(during(DEMOTED), {})).toHaveLength(1);
  expect(operationRefusals(during(DEMOTED), { standby_cluster: DEMOTED.reverse, pause: true })).toEqual([]);
});

test('only the cluster that ends as the primary inherits the archive', () => {
  const records = [
    PROMOTING,
    { ...DEMOTED, phase: 'cancelled' },
    { ...DEMOTED, phase: 'done' },
    { ...DONE, phase: 'cancelled' },
    { ...DONE, phase: 'abandoned' },
  ] as const;
  expect(records.map((record) => inheritedTimeline(during(record), '/backups shop'))).toEqual([1, 1, 0, 0, 0]);
  expect(inheritedTimeline(during(DONE), '/other shop')).toBe(0);
  expect(inheritedTimeline(during({ ...DONE, systemId: '1' }), '/backups shop')).toBe(0);
});
