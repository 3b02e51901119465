// The etcd probe against an etcd with authentication, where a cluster's user is not root.
import { expect, it, onTestFinished } from 'vitest';
import { EtcdProbe } from '../../../src/features/health/etcd/etcd-probe.ts';
import { startEtcd } from '../../../src/local/etcd/etcd-cluster.ts';
import { realClock } from '../../support/real-clock.ts';

it('measures etcd as an ordinary user, and tells a wrong password from an outage', async () => {
  const etcd = await startEtcd({ size: 1, flags: { 'quota-backend-bytes': '50000000', 'bcrypt-cost': '4' } });
  onTestFinished(() => etcd.stop());
  const calls = [
    ['user/add', { name: 'root', password: 'r' }],
    ['role/add', { name: 'root' }],
    ['user/grant', { user: 'root', role: 'root' }],
    ['user/add', { name: 'kornak', password: 'k' }],
    ['role/add', { name: 'kornak' }],
    [
      'role/grant',
      { name: 'kornak', perm: { permType: 'READWRITE', key: btoa('/service/'), range_end: btoa('/service0') } },
    ],
    ['user/grant', { user: 'kornak', role: 'kornak' }],
    ['enable', {}],
  ] as const;
  for (const [path, body] of calls) expect(await etcd.members[0]?.request(`auth/${path}`, body)).toBeDefined();
  const health = async (password: string) => {
    const options = { endpoints: etcd.endpoints, username: 'kornak', password, clock: realClock };
    const probe = new EtcdProbe({ options, key: '/service/demo/leader', isFixed: false });
    return probe.health(10_000).finally(() => probe.close());
  };

  const found = await health('k');
  expect(found).toMatchObject({ has_quorum: true, member_count: 1, alarms: [] });
  expect(found.endpoints).toMatchObject([
    { state: 'healthy', quota_bytes: 50_000_000, compact_revision: 0, revision: 1 },
  ]);
  expect(found.endpoints[0]?.size_bytes).toBeGreaterThan(0);
  expect(await health('wrong')).toMatchObject({ has_quorum: false, endpoints: [{ state: 'denied' }] });
  await etcd.stop();
  expect(await health('k')).toMatchObject({ has_quorum: false, endpoints: [{ state: 'unreachable' }] });
});
