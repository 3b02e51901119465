// Members that fall behind or are lost during an upgrade.
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { UpgradeOutcome } from '../../../src/features/upgrade/protocol.ts';
import { startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { PASSWORDS, type TestMember, until } from '../../support/kornak-cluster.ts';
import {
  clusterOn,
  expectSameRows,
  lacksVersion,
  slotCopied,
  startConsumer,
  startUpgrade,
  versionOf,
  watchPhases,
} from '../../support/major-upgrade.ts';
import { startPublisher } from '../../support/realistic-database.ts';
import { scratchDirectory } from '../../support/restores.ts';

function psql({ target: { host, port } }: TestMember, statement: string): string {
  return `PGPASSWORD=${PASSWORDS.superuser} psql -h ${host} -p ${port} -U postgres -c '${statement}'\n`;
}

describe.skipIf(lacksVersion(16, 17, 18))('three members', { timeout: 600_000 }, () => {
  test('a replica that stopped one transaction early is cloned, and logical replication from 17 continues', async () => {
    const cluster = await clusterOn(17);
    const hook = `${scratchDirectory()}/before-stop`;
    writeFileSync(hook, '');
    for (const member of cluster.members) await member.edit({ postgresql: { before_stop: `sh ${hook}` } });
    const [[primary, late = primary], publisher] = await Promise.all([startMembers(cluster), startPublisher()]);
    await primary.sql('create table orders (n bigint); create table prices (id int)');
    await primary.sql(
      `create subscription prices connection 'host=${publisher.dir} port=5432 user=postgres' publication prices`,
    );
    const consumer = await startConsumer(primary, 'orders');
    const addPrice = () => publisher.sql('insert into prices select max(id) + 1 from prices');
    await until('the subscription is ready', async () => {
      await addPrice();
      return (await primary.sql("select from pg_subscription_rel where srsubstate = 'r'")).length === 1;
    });
    await slotCopied(cluster);
    writeFileSync(
      hook,
      `: > ${hook}.next; mv ${hook}.next ${hook}\n${psql(late, 'select pg_wal_replay_pause()')}${psql(primary, 'insert into orders values (1)')}`,
    );

    const reached = await watchPhases(primary);
    const ended = await startUpgrade(primary, 18);
    for (const phase of ['preparing', 'stopping', 'running pg_upgrade', 'starting'])
      await reached(phase).then(addPrice);
    const { members = [] } = (await ended()).result as UpgradeOutcome;
    expect(members.filter(({ action }) => action === 'clone')).toMatchObject([{ name: late.name }]);
    await primary.sql('insert into orders values (2)');
    await expectSameRows(publisher, primary, 'prices');
    await slotCopied(cluster);
    expect(await versionOf(cluster)).toBe(18);
    expect(await primary.sql('select from orders')).toHaveLength(2);
    for (const copy of [consumer, ...cluster.members]) await expectSameRows(primary, copy, 'orders');
  });

  test("the replicas complete the upgrade, with the logical slot, when the primary's host is lost after the commit", async () => {
    const cluster = await clusterOn(16, { dcs: { synchronous_mode: true, ttl: 20, loop_wait: 2, retry_timeout: 5 } });
    const [lost] = await startMembers(cluster);
    await lost.sql('create table orders (n bigint); insert into orders values (1)');
    const consumer = await startConsumer(lost, 'orders');
    await slotCopied(cluster);
    await cluster.synchronous();
    const reached = await watchPhases(lost);
    await startUpgrade(lost, 17);
    await reached('starting');
    await lost.killNode();
    for (const { dataDir } of cluster.others(lost)) {
      await until('the replica has switched', () => readFileSync(`${dataDir}/PG_VERSION`, 'utf8') === '17\n');
      expect(readdirSync(`${dataDir}/pg_replslot`)).toContain('feed');
    }
    const primary = await cluster.primary(90_000, lost);
    await primary.sql('insert into orders values (2)');
    const connection = `host=${primary.target.host} port=${primary.port} user=postgres password=${PASSWORDS.superuser}`;
    await consumer.sql(`alter subscription feed connection '${connection}'`);
    lost.start();
    await until('the statistics are rebuilt', async () => (await primary.log()).includes('the cluster was upgraded'));
    expect(await versionOf(cluster)).toBe(17);
    expect(await primary.sql('select from orders')).toHaveLength(2);
    for (const copy of [consumer, ...cluster.members]) await expectSameRows(primary, copy, 'orders');
  });

  test("the replicas roll back when the primary's host is lost, and a member that was down never leads", async () => {
    const cluster = await clusterOn(16, {
      dcs: { synchronous_mode: 'quorum', ttl: 20, loop_wait: 5, retry_timeout: 5 },
    });
    const [lost] = await startMembers(cluster);
    await cluster.synchronous(2);
    const writer = await startWriter(cluster);
    const first = await watchPhases(lost);
    await startUpgrade(lost, 17);
    await first('creating');
    await lost.killNode();
    const primary = await cluster.primary(90_000, lost);
    lost.start();
    expect(await versionOf(cluster)).toBe(16);

    const second = await watchPhases(primary);
    const ended = await startUpgrade(primary, 17);
    await second('running pg_upgrade');
    await lost.killNode();
    // As if it had been away all along.
    rmSync(`${lost.dataDir}.upgrade.json`);
    expect(await ended()).toMatchObject({ state: 'succeeded' });
    await writer.acknowledges();
    await writer.stop();
    for (const member of cluster.others(lost)) member.signal('SIGTERM');
    await Promise.all(cluster.others(lost).map((member) => member.exited()));
    lost.start();
    await until('it waits to be cloned', async () => (await lost.log()).includes('waiting to clone'));
    expect((await lost.api('/failover', { method: 'POST', body: { candidate: lost.name } })).status).not.toBe(200);
    expect([await cluster.storeValue('leader'), await lost.postgresPids()]).toEqual([undefined, []]);
    for (const member of cluster.others(lost)) member.start();
    expect(await versionOf(cluster)).toBe(17);
    expect(await writer.lost()).toEqual([]);
  });
});
