import { expect, test } from 'vitest';
import type { DumpRestored } from '../../../src/features/dump/status.ts';
import { HAS_PGBACKREST } from '../../support/backups.ts';
import { recordsOf } from '../../support/operation-records.ts';
import { ctl, expectStateAt, failOverAndDrop, restore, withRepository } from '../../support/restores.ts';

test.skipIf(!HAS_PGBACKREST)(
  'a table that was dropped after a failover comes back, from a backup and from a dump',
  async () => {
    const backedUp = await withRepository({ dcs: { synchronous_mode: true } });
    const { cluster, leader } = backedUp;
    await ctl(leader, 'edit-config', '--force', '--set', `kornak.dump.path=${backedUp.dir}`);
    await ctl(leader, 'dump', 'create');
    const accident = await failOverAndDrop(backedUp);
    const { primary, target } = accident;

    const { plan } = await restore(primary, '--to-time', target);

    expect(plan).toMatchObject({ mode: 'in_place', timeline: 2, wal: { gap: null } });
    expect(await cluster.healthy()).toBe(primary);
    for (const member of cluster.members) await expectStateAt(member, accident);

    expect(await ctl(primary, 'backup', 'list', '-f', 'csv')).toMatch(/^label,type,.*\s+\S+,full,/);
    expect(await ctl(primary, 'dump', 'list', '-f', 'tsv')).toContain('\tpostgres\t');
    expect(await ctl(primary, 'dump', 'restore', '--table', 'orders', '--dry-run')).toContain('would restore table');
    const { table } = JSON.parse(await ctl(primary, 'dump', 'restore', '--table', 'orders', '--json')) as DumpRestored;
    expect(await primary.sql(`select count(*)::int from ${table}`)).toEqual([{ count: 1000 }]);

    const [record] = await recordsOf(primary, 'restore');
    await ctl(primary, 'operations', 'undo', record?.id ?? '', '--force');
    expect(await primary.sql("select to_regclass('orders')")).toEqual([{ to_regclass: null }]);
    expect((await primary.ctl('operations', 'undo', record?.id ?? '', '--force')).stderr).toContain('KN0063');
  },
);
