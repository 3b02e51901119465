import { describe, expect, test } from 'vitest';
import { HOST_ERRORS } from '../../../src/errors/features/host.ts';
import { Hub } from '../../../src/features/dashboard/hub.ts';
import type { Overview, Report } from '../../../src/features/dashboard/protocol.ts';
import { ClusterMonitor } from '../../../src/features/dashboard/state/cluster-monitor.ts';
import { MockCluster } from '../../support/mock-cluster.ts';

/** The overview of a cluster that was healthy, and has then been changed. */
async function overviewAfter(change: (cluster: MockCluster, hub: Hub) => unknown): Promise<Overview> {
  const cluster = new MockCluster();
  const hub = new Hub();
  const monitor = new ClusterMonitor(cluster.source(), hub);
  await monitor.refresh();
  change(cluster, hub);
  await monitor.refresh();
  monitor.stop();
  expect(cluster.errors).toEqual([]);
  return monitor.overview();
}

const DEAD = { answers: false, hasKey: false };

test.each([
  ['no standby is left', {}, ['pg2', 'pg3'], true],
  ['a standby is left', {}, ['pg3'], false],
  ['strict mode is on', { synchronous_mode_strict: true }, ['pg2', 'pg3'], false],
] as const)('whether continue-alone is offered if %s', async (_, config, stopped, isOffered) => {
  const overview = await overviewAfter((it) => {
    it.setConfig({ synchronous_mode: true, kornak: { require_standby: true }, ...config });
    it.members.pg1.data = { kornak: { protocol: 1, can: ['require-standby'] } };
    for (const name of stopped) Object.assign(it.members[name], DEAD);
  });
  expect(overview.mayContinueAlone).toBe(isOffered);
});

describe('the sentence about health and data loss', () => {
  test.each<[string, (cluster: MockCluster) => unknown, string, string]>([
    ['a synchronous standby', () => undefined, 'ok', 'The cluster is healthy, and a failover now would lose no data.'],
    [
      'asynchronous replication',
      (it) => it.setConfig({}),
      'ok',
      'The cluster is healthy, but a failover now could lose recent commits.',
    ],
    [
      'synchronous_commit = local',
      (it) => (it.members.pg1.data = { kornak: { protocol: 1, can: [], synchronous_commit: 'local' } }),
      'warning',
      'The cluster is running, but a failover now could lose recent commits.',
    ],
    [
      'a dead asynchronous replica',
      (it) => Object.assign(it.members.pg3, DEAD),
      'warning',
      'pg3 is down, but a failover now would lose no data.',
    ],
    [
      'a silent synchronous standby',
      (it) => (it.members.pg2.answers = false),
      'critical',
      'Critical problem: no synchronous standby; no replica can take over.',
    ],
    [
      'no synchronous standby',
      (it) => (it.voters = []),
      'critical',
      'Critical problem: no synchronous standby; no replica can take over.',
    ],
    [
      'too few quorum standbys',
      (it) => Object.assign(Object.assign(it, { voters: ['pg2', 'pg3'], quorum: 1 }).members.pg3, DEAD),
      'warning',
      'pg3 is down, and a failover now could not complete.',
    ],
    [
      'maintenance mode',
      (it) => it.setConfig({ pause: true }),
      'warning',
      'The cluster is running, but automatic failover is off.',
    ],
    [
      'etcd down',
      (it) => (it.isEtcdUp = false),
      'warning',
      'The primary is running while etcd is unreachable, and no failover is possible.',
    ],
    [
      'etcd and the primary down',
      (it) => (it.isEtcdUp = it.members.pg1.answers = false),
      'critical',
      'Neither etcd nor a primary answers this dashboard.',
    ],
    [
      'a silent leader',
      (it) => (it.members.pg1.answers = false),
      'critical',
      'The leader pg1 is unreachable, and a failover now would lose no data.',
    ],
    [
      'a promotion in progress',
      (it) => Object.assign(Object.assign(it, { leader: 'pg2' }).members.pg1, DEAD),
      'critical',
      'The leader pg2 is being promoted.',
    ],
    [
      'two primaries',
      (it) => (it.members.pg3.role = 'primary'),
      'critical',
      'pg1 and pg3 are running as primary at the same time, so writes can be lost.',
    ],
  ])('with %s', async (_, change, level, sentence) => {
    expect((await overviewAfter(change)).verdict).toMatchObject({ level, sentence });
  });

  test('names no successor in quorum mode, because that changes with every commit', async () => {
    const { verdict } = await overviewAfter((it) => Object.assign(it, { voters: ['pg2', 'pg3'], quorum: 1 }));
    expect(verdict.level).toBe('ok');
    expect(JSON.stringify(verdict)).toContain('The standby with the most WAL would take over');
  });

  test('does not call the cluster healthy while an alert is active, unless it is silenced', async () => {
    const withAlert = (isSilenced: boolean) => (_: MockCluster, hub: Hub) => {
      const off = { state: 'off' } as const;
      const alert = { level: 'warning', title: 'Disk filling', evidence: [], commands: [], isSilenced } as const;
      hub.publish('reports', { alerts: { state: 'ok', value: [alert] }, findings: off, proxies: off, backups: off });
    };
    expect((await overviewAfter(withAlert(false))).verdict.sentence).toMatch(
      /^The cluster is running with 1 open problem\.$/,
    );
    expect((await overviewAfter(withAlert(true))).verdict.level).toBe('ok');
  });

  describe.each(['alerts', 'findings'] as const)('if the report of the %s', (name) => {
    const verdictWith = async (report: Report<never>) => {
      const off = { state: 'off' } as const;
      const reports = { alerts: off, findings: off, proxies: off, backups: off, [name]: report };
      return (await overviewAfter((_, hub) => hub.publish('reports', reports))).verdict;
    };

    test('has failed, says that checks could not run', async () => {
      expect(await verdictWith({ state: 'failed', failure: HOST_ERRORS.busy() })).toMatchObject({
        level: 'warning',
        sentence: 'Some health checks could not run, but a failover now would lose no data.',
      });
    });

    test('is loading, neither warns nor calls the cluster healthy', async () => {
      expect((await verdictWith({ state: 'loading' })).level).toBe('info');
    });

    test.each<[string, Report<never>]>([
      ['is not configured', { state: 'off' }],
      [
        'is not offered by Patroni',
        { state: 'failed', failure: HOST_ERRORS.unsupported({ name: 'pg1', feature: name }) },
      ],
    ])('%s, does not warn', async (_, report) => {
      expect((await verdictWith(report)).level).toBe('ok');
    });
  });

  test('does not rule out a failover if only the dashboard has lost etcd', async () => {
    const { verdict } = await overviewAfter((cluster) => {
      cluster.isEtcdUp = false;
      cluster.etcdSeenByMembersAt = Date.now() + 10_000;
    });
    expect(verdict.sentence).toContain('the outcome of a failover is unknown');
  });
});

describe('the members', () => {
  test('have the upstream, mode and lag that the members report', async () => {
    const { members } = await overviewAfter(({ members: { pg3 } }) =>
      Object.assign(pg3, { upstream: 'pg2', lagBytes: 4096 }),
    );
    expect(members).toMatchObject([
      { name: 'pg1', role: 'primary', level: 'ok' },
      { name: 'pg2', upstream: 'pg1', mode: 'sync', lagBytes: 0 },
      { name: 'pg3', upstream: 'pg2', mode: 'async', lagBytes: 4096 },
    ]);
  });

  test('stay current while etcd is down', async () => {
    const overview = await overviewAfter((cluster) => {
      cluster.isEtcdUp = false;
      cluster.members.pg3.lagBytes = 512;
    });
    expect(overview).toMatchObject({ leader: 'pg1', etcd: { isReachable: false, isFailsafe: true } });
    expect(overview.members[2]).toMatchObject({ state: 'streaming', lagBytes: 512 });
  });

  test('show no secret in a tag or in the reason for a pending restart', async () => {
    const reason = { 'ext.password': { old_value: 'hunter2', new_value: 'hunter3' } };
    const data = { tags: { api_token: 'hunter4' }, pending_restart: true, pending_restart_reason: reason };
    const overview = await overviewAfter((cluster) => (cluster.members.pg2.data = data));
    expect(overview.members[1]?.pendingRestart).toEqual([{ name: 'ext.password', from: '***', to: '***' }]);
    expect(JSON.stringify(overview)).not.toContain('hunter');
  });
});
