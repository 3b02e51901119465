// Repairs, inspections, drills and restores on disks that have no room for a second copy of the database.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import { LoopDisk, loopDisksRefused } from '../../../lab/faults/loop-disk.ts';
import { DATA_DIR_ON_DISK } from '../../../lab/faults/machine.ts';
import {
  backupJson,
  backupsReady,
  gatedPgBackRest,
  HAS_PGBACKREST,
  killFeatureHost,
  useSmallSegments,
} from '../../support/backups.ts';
import { LONG_LEASE, shareCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { valueAt } from '../../support/lone-server.ts';
import { ctl, directoryUntil, orderCount, refusal, restore } from '../../support/restores.ts';
import { syncKey } from '../../support/sync-cluster.ts';
import { leaveFree } from '../../support/tight-disk.ts';

/** The database has about 60 MB. A clone needs 70 MB more than that, and a restore 320 MB. */
const TOO_LITTLE_MB = { clone: 100, restore: 360 };
const TARGET = ['--to-name', 'intact'];

const dir = directoryUntil(afterAll, ['spare']);
const gate = gatedPgBackRest(dir, 'restore', 'waits');
let cluster: TestCluster;

const diskOf = ({ dataDir }: TestMember): string => dirname(dataDir);
const copiesOn = (member: TestMember) =>
  readdirSync(diskOf(member)).filter((name) => /^data\.(?!kornak|clone)/.test(name));
const startTimeOf = (member: TestMember) => member.sql('select pg_postmaster_start_time()');

async function startAfterAccident(fresh: TestCluster): Promise<void> {
  cluster = fresh;
  // A failed test may have left the gate in either state.
  gate.close();
  gate.open();
  for (const member of cluster.members) {
    const disk = new LoopDisk(`${member.dir}.img`, diskOf(member), 'postgres', { sizeMiB: 800, isKept: true });
    leaveFree(disk.path);
    const drill = member.name === 'c' ? { drill: { directory: `${dir}/spare` } } : {};
    await member.edit({ kornak: { backup: { program: gate.program, ...drill } } });
  }
  await useSmallSegments(cluster);
  await bootstrapWithBackups(cluster, { prefer_replica: false });
  const [leader] = await startMembers(cluster);
  await leader.sql("create table pad with (fillfactor = 10) as select repeat('x', 500) from generate_series(1, 5000)");
  await leader.sql('create table orders as select generate_series(1, 1000) as id');
  await backupsReady(leader);
  await ctl(leader, 'backup', 'create');
  await leader.sql("select pg_create_restore_point('intact')");
  await leader.sql('delete from orders where id > 10');
}

/** Waits until the cluster is healthy, and leaves too little room for a restore on each disk. */
async function roles() {
  const leader = await cluster.healthy();
  const standby = cluster.member(
    await until('/sync names a standby', async () => (await syncKey(cluster))?.sync_standby ?? undefined),
  );
  const [third = standby] = cluster.others(leader).filter((member) => member !== standby);
  for (const member of cluster.members) leaveFree(diskOf(member), TOO_LITTLE_MB.restore);
  return { leader, standby, third };
}

/** Returns once the member's data is gone, and the extraction is held at the gate. */
async function beginOverwrite(member: TestMember): Promise<void> {
  gate.close();
  const body = { target: { kind: 'name', value: 'intact' }, overwrite: true };
  expect(await member.api('/kornak/restore/start', { method: 'POST', body })).toMatchObject({ status: 202 });
  await until('the extraction has begun', gate.isReached);
  expect((await syncKey(cluster))?.sync_standby).not.toBe(member.name);
  expect(existsSync(`${member.dataDir}/base`)).toBe(false);
}

async function expectOrders(count: number): Promise<void> {
  await cluster.healthy();
  for (const member of cluster.members) {
    await until(`${member.name} has ${count} orders`, async () => (await orderCount(member)) === count);
    expect(copiesOn(member)).toEqual([]);
    expect(await member.log()).not.toContain('No space left');
  }
}

describe.skipIf(!HAS_PGBACKREST || loopDisksRefused() !== undefined)('without room for a second copy', () => {
  const dcs = { synchronous_mode: true, kornak: LONG_LEASE };
  shareCluster(
    { dataDir: DATA_DIR_ON_DISK, seed: false, dcs, parameters: { wal_keep_size: '64MB' } },
    startAfterAccident,
  );

  test('reinit is refused while the replica runs, and works with the command in the hint', async () => {
    const { leader, third } = await roles();
    leaveFree(diskOf(third), TOO_LITTLE_MB.clone);
    const started = await startTimeOf(third);
    const command = ['reinit', cluster.scope, third.name];
    for (const flag of ['--dry-run', '--force']) {
      const { stdout, stderr } = await leader.ctl(...command, flag);
      expect(stdout + stderr).toMatch(/MB is needed and .*MB is free \(KN5240/);
      expect(stdout + stderr).toContain(`kornakctl ${command.join(' ')} --remove-data`);
    }
    expect(await startTimeOf(third)).toEqual(started);

    await ctl(leader, ...command, '--remove-data', '--force', '--wait');
    await expectOrders(10);
  });

  test('an inspection and a drill use the volume for drills', async () => {
    const { leader } = await roles();
    expect(await refusal(leader, ...TARGET, '--inspect', '--member', 'b')).toBe('KN0160');
    const { result } = await restore(leader, ...TARGET, '--inspect', '--member', 'c');
    expect(result.data_dir).toContain(`${dir}/spare/`);
    expect(await valueAt({ host: result.socket_dir, port: result.port }, 'select count(*) as value from orders')).toBe(
      '1000',
    );
    await ctl(leader, 'restore', '--end-inspection');

    expect(await backupJson(leader, 'drill', '--member', 'b')).toMatchObject({ code: 'KN0160' });
    await ctl(leader, 'backup', 'drill', '--member', 'c');
    expect(readdirSync(`${dir}/spare`)).toEqual([]);
  });

  test('a restore is refused with the replica to overwrite, and never overwrites the leader', async () => {
    const { leader, third } = await roles();
    const { stderr } = await leader.ctl('restore', '--force', ...TARGET);
    expect(stderr).toContain('KN0160');
    expect(stderr).toContain(`--overwrite ${third.name}`);
    expect(await refusal(leader, ...TARGET, '--overwrite', leader.name)).toBe('KN0260');
  });

  test('a restore that fails costs only a clone of the overwritten replica', async () => {
    const { leader, third } = await roles();
    const started = await startTimeOf(leader);
    const { stderr } = await leader.ctl('restore', '--force', '--to-name', 'absent', '--overwrite', third.name);
    expect(stderr).toMatch(/KN0231[^]*will be cloned again/);
    await expectOrders(10);
    expect(await startTimeOf(leader)).toEqual(started);
  });

  test('an interrupted restore is undone, also after a failover', async () => {
    const { leader, standby, third } = await roles();
    await beginOverwrite(third);
    killFeatureHost(third);
    leader.signal('SIGTERM');
    await leader.exited();
    expect(await cluster.primary(30_000, leader)).toBe(standby);
    leader.start();
    gate.open();
    await until('the feature host is back', async () => (await third.api('/kornak/restore/status')).status === 200);
    await ctl(standby, 'restore', '--undo', '--force');
    await expectOrders(10);
  });

  test('a restore over the synchronous standby resumes after a crash, and deletes no other data unasked', async () => {
    const { leader, standby, third } = await roles();
    writeFileSync(`${standby.dataDir}/own.conf`, '# mine');
    await third.edit({ postgresql: { use_pg_rewind: false } });
    third.signal('SIGHUP');
    leaveFree(diskOf(third), TOO_LITTLE_MB.clone);
    await beginOverwrite(standby);
    await standby.killNode();
    gate.open();
    standby.start();
    await until(
      'the agent leaves the data alone',
      async () => (await standby.api('/kornak/explain')).json['rule'] === 'Q08',
    );
    await leader.sql('insert into orders values (0)');
    expect(await orderCount(leader)).toBe(11);

    const { stderr } = await leader.ctl('restore', '--resume', '--force');
    expect(stderr).toMatch(/KN0238.*KN524[01]/);
    expect(await cluster.primary()).toBe(standby);
    expect(readFileSync(`${standby.dataDir}/own.conf`, 'utf8')).toBe('# mine');
    expect(existsSync(`${third.dataDir}/global/pg_control`)).toBe(true);
    expect.soft((await standby.ctl('doctor')).stdout).toMatch(/KN524[01]/);

    await ctl(standby, ...(/KN524[^"]+"kornakctl ([^"]+)"/.exec(stderr)?.[1]?.split(' ') ?? []), '--force');
    await expectOrders(1000);
    expect((await restore(standby, '--resume')).result).toMatchObject({ outcome: 'restored', kept: null });
    expect(await refusal(standby, '--undo')).toBe('KN0236');
  });
});
