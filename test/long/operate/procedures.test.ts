// Follows the manual's procedures on clusters without setup. Each test is named after its section.
import { appendFile, mkdtemp, readFile, readlink, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { backupSettings } from '../../../lab/backup/repository.ts';
import { kornakAt } from '../../../src/local/cluster/product.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { run, runChecked } from '../../../src/local/process/run.ts';
import { backupJson, backupsReady, backupStatus, HAS_PGBACKREST, useSmallSegments } from '../../support/backups.ts';
import { LONG_LEASE, ownCluster, startMembers, startPair, startWriter } from '../../support/cluster-fixtures.ts';
import { type ClusterOptions, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { ctl, scratchDirectory } from '../../support/restores.ts';
import { BUILD_TIMEOUT_MS, buildRelease, historyHasRelease, PREVIOUS_RELEASE } from '../upgrade/released-checkout.ts';

const WAIT = { timeout: 30_000, interval: 250 };
const PAIR = { members: ['a', 'b'], dcs: { kornak: LONG_LEASE } };
const DELAY_S = 20;
/** Exit code of an agent that leaves PostgreSQL running for its successor. */
const REPLACE_ME = 75;

async function valueOf(member: TestMember, sql: string): Promise<unknown> {
  return Object.values((await member.sql(sql))[0] ?? {})[0];
}

async function stopAgent(member: TestMember): Promise<void> {
  member.signal('SIGTERM');
  expect(await member.exited()).toBe(0);
}

async function clusterWithBackups(options: ClusterOptions): Promise<TestCluster> {
  const cluster = await ownCluster(options);
  await useSmallSegments(cluster);
  const backup = await backupSettings(cluster, {
    passphrase: 'old passphrase',
    prefer_replica: false,
    drill: { amcheck: false },
  });
  for (const member of cluster.members) await member.edit({ kornak: { backup } });
  return cluster;
}

describe.skipIf(!HAS_PGBACKREST)("the manual's procedures", { timeout: 180_000 }, () => {
  test('A delayed replica', async () => {
    const cluster = await ownCluster({ dcs: { kornak: LONG_LEASE } });
    const tags = { nofailover: true, nosync: true, noloadbalance: true };
    const [leader, byHand, bySetup] = (await startMembers(cluster)) as [TestMember, TestMember, TestMember];
    const replicas = [byHand, bySetup];
    const count = (member: TestMember) => valueOf(member, 'select count(*)::int from orders');
    await leader.sql('create table orders as select generate_series(1, 100) as id');
    for (const replica of replicas) await until('the table has arrived', () => count(replica));

    const setDelay = async (delay: string): Promise<void> => {
      await byHand.edit({ tags, postgresql: { recovery_conf: { recovery_min_apply_delay: delay } } });
      await bySetup.edit({ tags });
      await ctl(leader, 'reload', cluster.scope, '--force');
      await appendFile(join(bySetup.dataDir, 'postgresql.base.conf'), `recovery_min_apply_delay = '${delay}'\n`);
      await ctl(bySetup, 'psql', '-m', bySetup.name, '-c', 'SELECT pg_reload_conf()');
      for (const replica of replicas)
        await expect.poll(() => replica.show('recovery_min_apply_delay'), WAIT).toBe(delay);
    };
    await setDelay(`${DELAY_S}s`);
    await leader.sql('delete from orders');
    const dueMs = performance.now() + DELAY_S * 1000;
    await setDelay('1d');
    await ctl(leader, 'restart', cluster.scope, bySetup.name, '--force');
    await until('the first delay has passed', () => performance.now() > dueMs + 2_000, WAIT.timeout);

    for (const replica of replicas) {
      const copy = ['psql', '-m', replica.name, '-c', 'COPY (SELECT * FROM orders) TO STDOUT'];
      expect((await ctl(replica, ...copy)).trim().split('\n')).toHaveLength(100);
      expect((await replica.api('/replica')).status).toBe(503);
    }

    await ctl(leader, 'reinit', cluster.scope, bySetup.name, '--force', '--wait');
    expect(await bySetup.show('recovery_min_apply_delay')).toBe('0');
  });

  test('WAL on its own disk', async () => {
    const cluster = await clusterWithBackups(PAIR);
    const { leader, replica } = await startPair(cluster);
    const disk = await mkdtemp(join(tmpdir(), 'kornak-wal-disk-'));
    onTestFinished(() => rm(disk, { recursive: true, force: true, maxRetries: 3 }));
    const walDir = join(disk, 'pg_wal');
    const writer = await startWriter(cluster);

    const page = await readFile(join(PACKAGE_ROOT, 'docs/operate/machines.md'), 'utf8');
    const move = /^root@pg3# (cd \S+ && chown postgres[^]+?)\n```/m.exec(page)?.[1] ?? expect.unreachable();
    await stopAgent(replica);
    const script = move
      .replace('/var/lib/postgresql/15/shop', replica.dataDir)
      .replaceAll('/mnt/wal', disk)
      .replaceAll(/systemctl \w+ kornak|! pgrep -x postgres/g, 'true');
    await runChecked(['bash', '-c', script]);
    replica.start();
    await cluster.healthy();
    await rm(join(replica.dataDir, 'pg_wal.old'), { recursive: true, force: true });
    expect(await readlink(join(replica.dataDir, 'pg_wal'))).toBe(walDir);

    await ctl(leader, 'edit-config', '--force', '--set', `postgresql.basebackup.waldir=${walDir}`);
    await ctl(leader, 'reinit', cluster.scope, replica.name, '--force', '--wait');
    expect(await readlink(join(replica.dataDir, 'pg_wal'))).toBe(walDir);

    await cluster.healthy();
    await ctl(leader, 'switchover', '--candidate', replica.name, '--force');
    await backupsReady(await cluster.healthy());
    expect(await backupJson(replica, 'create')).toMatchObject({ ok: true });
    await writer.acknowledges();
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
  });

  test('Moving to another provider', async () => {
    const cluster = await clusterWithBackups({ ...PAIR, members: ['a'] });
    const [leader] = await startMembers(cluster);
    const change = async (backup: object): Promise<void> => {
      for (const member of cluster.members) await member.edit({ kornak: { backup } });
      await ctl(leader, 'reload', cluster.scope, '--force');
    };
    await backupsReady(leader);

    const schedule = { full: 'off', diff: 'off', drill: 'off' };
    await change({ second: { repository: { path: scratchDirectory() }, passphrase: 'new passphrase', schedule } });
    await until('the second repository is ready', async () => {
      const { second } = await backupStatus(leader);
      return Boolean(second?.listing) && second?.members.every(({ problem }) => problem === null);
    });
    const { label } = await backupJson(leader, 'create', '--repo', 'second');
    expect(await backupJson(leader, 'drill', '--repo', 'second')).toMatchObject({ ok: true, label });

    await change({ repository: null, passphrase: null });
    await expect.poll(async () => (await backupStatus(leader)).second, WAIT).toBeUndefined();
    await backupsReady(leader);
    await rm(join(cluster.dir, 'repository'), { recursive: true, maxRetries: 3 });
    await leader.sql('create table moved ()');
    expect(await backupJson(leader, 'drill')).toMatchObject({ ok: true, label });
    await expect.poll(async () => (await backupStatus(leader)).problems, WAIT).toEqual([]);
  });

  test('Renaming a member', async () => {
    const cluster = await ownCluster({
      members: ['a', 'b'],
      dcs: { synchronous_mode: true, failsafe_mode: true, kornak: { alerts: { enabled: true } } },
    });
    const { leader, replica } = await startPair(cluster);
    await cluster.synchronous();
    const writer = await startWriter(cluster);
    const slots = () => valueOf(leader, 'select array_agg(slot_name::text) from pg_replication_slots');

    const { ino } = await stat(replica.dataDir);
    await stopAgent(replica);
    await replica.edit({ name: 'renamed' });
    replica.start();
    await expect.poll(() => leader.show('synchronous_standby_names'), WAIT).toContain('renamed');
    await ctl(leader, 'alerts', 'forget', replica.name);
    expect(await slots()).toEqual(expect.arrayContaining([replica.name, 'renamed']));
    expect((await stat(replica.dataDir)).ino).toBe(ino);

    await cluster.synchronous();
    await ctl(leader, 'switchover', '--candidate', 'renamed', '--force');
    expect(await cluster.streaming()).toBe(replica);
    await writer.acknowledges();
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
  });

  test.skipIf(!historyHasRelease(PREVIOUS_RELEASE))(
    'Going back one release',
    { timeout: BUILD_TIMEOUT_MS + 180_000 },
    async () => {
      const release = await buildRelease(PREVIOUS_RELEASE);
      const downgraded = new Set<string>();
      const cluster = await clusterWithBackups({
        members: ['a', 'b'],
        dcs: { synchronous_mode: true, failsafe_mode: true, kornak: { alerts: { enabled: true } } },
        command:
          (name) =>
          (...args) =>
            kornakAt(downgraded.has(name) ? release : PACKAGE_ROOT).agent(...args),
      });
      const { leader, replica } = await startPair(cluster);
      const oldCtl = (...args: readonly string[]) => run(kornakAt(release).ctl(leader.file, ...args));
      await cluster.synchronous();
      await backupsReady(leader);
      const writer = await startWriter(cluster);
      const { label } = await backupJson(leader, 'create');

      for (const member of [replica, leader]) {
        const startTime = () => valueOf(member, 'select pg_postmaster_start_time()::text');
        const before = await startTime();
        downgraded.add(member.name);
        member.signal('SIGUSR2');
        expect(await member.exited()).toBe(REPLACE_ME);
        member.start();
        await until('the older agent is ready', async () => (await member.api('/readiness')).status === 200);
        expect(await cluster.healthy()).toBe(leader);
        expect(await startTime()).toBe(before);
      }

      expect((await oldCtl('version', cluster.scope)).stdout).toContain(PREVIOUS_RELEASE);
      await backupsReady(leader);
      expect(JSON.parse((await oldCtl('backup', 'drill', '--json')).stdout)).toMatchObject({ ok: true, label });
      await cluster.synchronous();
      await leader.killNode();
      await cluster.primary(60_000, leader);
      await writer.acknowledges();
      await writer.stop();
      expect(await writer.lost()).toEqual([]);
    },
  );
});
