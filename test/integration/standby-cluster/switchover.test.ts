import { expect, onTestFinished, test } from 'vitest';
import { Ledger } from '../../../src/local/writer/ledger.ts';
import { RowWriter } from '../../../src/local/writer/row-writer.ts';
import { LONG_LEASE, ownCluster, START_MS_MAX, startMembers } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { ctl } from '../../support/restores.ts';

function leadsStandbyCluster(member: TestMember): Promise<unknown> {
  const check = async (): Promise<boolean> => {
    const { status, json } = await member.api('/standby-leader');
    return status === 200 && json['replication_state'] === 'streaming';
  };
  return until(`${member.name} streams from the other cluster`, check, START_MS_MAX);
}

test('two clusters swap their roles under writes, without losing a commit', async () => {
  const dcs = { loop_wait: 1, kornak: LONG_LEASE };
  const [source] = await startMembers(await ownCluster({ scope: 'east', members: ['a'], dcs }));
  const standby_cluster = { host: '127.0.0.1', port: source.port };
  const west = await ownCluster({ scope: 'west', members: ['b'], dcs: { ...dcs, standby_cluster } });
  const target = west.member('b');
  target.start();
  await leadsStandbyCluster(target);
  await source.sql('create table counted (n bigint primary key)');
  const table = { name: 'counted', column: 'n' };
  const writer = new RowWriter({ targets: [source.target, target.target], table, ledger: new Ledger() });
  onTestFinished(() => writer.stop());
  writer.start();
  await writer.acknowledges();

  await ctl(source, 'switchover', '--force', '--to-cluster', target.file);

  expect(await west.primary()).toBe(target);
  await leadsStandbyCluster(source);
  await writer.acknowledges();
  await writer.stop();
  expect(await writer.lost()).toEqual([]);
});
