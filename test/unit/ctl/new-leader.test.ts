// A member becomes the leader while a command's question is open.
import { expect, test } from 'vitest';
import { manualFailover } from '../../../src/ctl/commands/failover/manual-failover.ts';
import { restart } from '../../../src/ctl/commands/restart/restart.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { MockCluster } from '../../support/mock-cluster.ts';
import { failure } from './a-session.ts';

const RESTART = { cluster: 'shop', role: 'any', prepare: false, scheduled: 'now', pgVersion: '99.0' } as const;

function promotingPg2() {
  const cluster = new MockCluster();
  cluster.routes['POST /restart'] = () => 'restarted successfully';
  const session = cluster.session();
  session.terminal.confirm = () => Promise.resolve(cluster.switchOver()).then(() => true);
  return { cluster, session, posts: () => cluster.calls.filter(({ method }) => method === 'POST') };
}

test('a restart that was confirmed for a replica does not restart it as the primary', async () => {
  const { session, posts } = promotingPg2();
  await expect(restart({ ...RESTART, members: ['pg2'] }, session)).rejects.toMatchObject(
    failure(CTL_ERRORS.planChanged, 'pg2'),
  );
  expect(posts()).toEqual([]);
});

test('the restart of another replica goes ahead', async () => {
  const { session, posts } = promotingPg2();
  expect(await restart({ ...RESTART, members: ['pg3'] }, session)).toBe(0);
  expect(posts()).toHaveLength(1);
});

test('a scheduled restart of the replicas has their role as its condition', async () => {
  const { session, posts } = promotingPg2();
  await restart({ ...RESTART, members: [], role: 'replica', scheduled: '2100-01-01T02:00', force: true }, session);
  expect(posts()).toMatchObject([{ body: { role: 'replica' } }, { body: { role: 'replica' } }]);
});

test('a failover that was confirmed without a leader does not demote one that was elected since', async () => {
  const { cluster, session, posts } = promotingPg2();
  cluster.leader = undefined;
  await expect(manualFailover('failover', { cluster: 'shop', candidate: 'pg3' }, session)).rejects.toMatchObject(
    failure(CTL_ERRORS.planChanged, 'pg2'),
  );
  expect(posts()).toEqual([]);
});
