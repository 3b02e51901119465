// Restores on a cluster whose repository has backups of two versions.
import { describe, expect, test } from 'vitest';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import { RESTORE_ERRORS } from '../../../src/errors/features/restore.ts';
import { backupJson, backupsReady, backupStatus, HAS_PGBACKREST, useSmallSegments } from '../../support/backups.ts';
import { startMembers } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { valueAt } from '../../support/lone-server.ts';
import { clusterOn, lacksVersion, partOf, startUpgrade, upgrade, versionOf } from '../../support/major-upgrade.ts';
import { ctl, now, orderCount, refusal, restore } from '../../support/restores.ts';

const NOT_READY = RESTORE_ERRORS.clusterNotReady.code;

/** Adds two orders, and returns a time between them. */
async function timeBetweenOrders(primary: TestMember): Promise<string> {
  await primary.sql('insert into orders default values');
  const time = await now(primary);
  await primary.sql('insert into orders default values');
  return time;
}

/** `earlier` has the versions of the backups from before the last change of version. */
async function fullBackupFollows(primary: TestMember, earlier: readonly number[]): Promise<void> {
  await until(
    'a full backup has followed',
    async () => {
      const { listing, running } = await backupStatus(primary);
      expect(listing).toMatchObject({ gaps: [], backups: [{ type: 'full', state: 'ok' }] });
      expect(listing?.before_upgrade?.map((backup) => backup.postgresql_version)).toEqual(earlier);
      return !running;
    },
    60_000,
  );
}

/** With one order at the time `before`, and two at the upgrade. */
async function upgraded(members: readonly string[]) {
  const cluster = await clusterOn(14, { members, dcs: { synchronous_mode: true } });
  await bootstrapWithBackups(cluster, { prefer_replica: false, retention: { full: 5 } });
  await useSmallSegments(cluster);
  const [primary, kept = primary] = await startMembers(cluster);
  await primary.sql('create table orders (id serial)');
  await backupsReady(primary);
  await ctl(primary, 'backup', 'create');
  const before = await timeBetweenOrders(primary);
  expect((await (await startUpgrade(primary, 15, { keep: kept.name }))()).problem).toBeUndefined();
  const expectEverywhere = async (version: number, orders: number): Promise<void> => {
    expect(await versionOf(cluster)).toBe(version);
    for (const member of cluster.members) expect(await orderCount(member)).toBe(orders);
  };
  return { cluster, primary, kept, before, expectEverywhere };
}

describe.skipIf(lacksVersion(14, 15) || !HAS_PGBACKREST)('after an upgrade', { timeout: 600_000 }, () => {
  test('a restore reaches times on both sides of it, and spares the kept member', async () => {
    const { cluster, primary, kept, before, expectEverywhere } = await upgraded(['a', 'b', 'c']);
    await fullBackupFollows(primary, [14]);
    const after = await timeBetweenOrders(primary);
    expect(await refusal(primary, '--to-time', before)).toBe(NOT_READY);
    expect(await refusal(primary, '--to-time', after, '--member', kept.name)).toBe(NOT_READY);
    const { socket_dir: host, port } = (await restore(primary, '--inspect', '--to-time', before)).result;
    expect(await valueAt({ host, port }, 'select count(*) as value from orders')).toBe('1');
    await ctl(primary, 'restore', '--end-inspection');

    await restore(primary, '--to-time', after);
    for (const member of cluster.others(kept)) expect(await orderCount(member)).toBe(3);
    expect(await partOf(kept)).toMatchObject({ role: 'kept', stage: 'held' });
    await upgrade(primary, '--finish');
    await expectEverywhere(15, 3);

    await kept.sql('alter system set recovery_prefetch = off');
    expect(await refusal(primary, '--to-time', before)).toBe(NOT_READY);
    await kept.sql('alter system reset recovery_prefetch');
    const { plan } = await restore(primary, '--to-time', before);
    expect(plan.mode).toBe('in_place');
    expect(plan.notes.join('\n')).toMatch(/returns to PostgreSQL 14[^]*one copy/);
    await expectEverywhere(14, 1);
    expect(await backupJson(primary, 'create')).toMatchObject({ ok: true });
    await fullBackupFollows(primary, [14, 15]);

    await restore(primary, '--undo');
    await expectEverywhere(15, 3);
    for (const job of ['create', 'drill']) expect(await backupJson(primary, job)).toMatchObject({ ok: true });
  });
});
