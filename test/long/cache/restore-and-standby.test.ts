// Warming where the primary is replaced by a restore, or belongs to another cluster.
import { expect, test } from 'vitest';
import { HAS_PGBACKREST } from '../../support/backups.ts';
import { LONG_LEASE, ownCluster } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { ctl, withRepository } from '../../support/restores.ts';

const WITHIN_MS = 120_000;
const kornak = { ...LONG_LEASE, cache: { warm: true } };
const PREPARED = { code: 0, stderr: expect.not.stringMatching(/cold cache|slow to stop/) };

const stateOf = async (member: TestMember) => (await member.api('/kornak/cache')).json['state'];
const becomesWarm = (member: TestMember) =>
  until(`${member.name} is warm`, async () => (await stateOf(member)) === 'warm', WITHIN_MS);

test.skipIf(!HAS_PGBACKREST)(
  'a restored cluster warms again, and its standby cluster does not',
  { timeout: 600_000 },
  async () => {
    const { cluster, leader } = await withRepository({ dcs: { kornak } });
    const replica = cluster.member(leader.name === 'a' ? 'b' : 'a');
    await leader.sql(`select pg_create_restore_point('before')`);
    await leader.sql('create table later as select generate_series(1, 100000)');
    await becomesWarm(replica);
    await ctl(leader, 'restore', '--to-name', 'before', '--force');
    await cluster.healthy(WITHIN_MS);
    await becomesWarm(replica);
    expect(await leader.ctl('--strict-exit', 'switchover', '--candidate', replica.name, '--force')).toMatchObject(
      PREPARED,
    );

    const dcs = { kornak, standby_cluster: { host: '127.0.0.1', port: replica.port } };
    const standby = await ownCluster({ scope: 'standby', members: ['s', 't'], dcs });
    const first = standby.member('s');
    const second = standby.member('t');
    first.start();
    await until('s is the standby leader', async () => (await first.api('/standby-leader')).status === 200, WITHIN_MS);
    second.start();
    await until('t streams', async () => (await standby.storeValue('members/t'))?.includes('streaming'), WITHIN_MS);
    await expect.poll(() => stateOf(second), { timeout: WITHIN_MS }).toBe('unused');
    expect(await first.ctl('--strict-exit', 'switchover', '--candidate', 't', '--force')).toMatchObject(PREPARED);
  },
);
