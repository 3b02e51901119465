// An asynchronous cluster goes from 13 to 17, and back.
import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { UPGRADE_ERRORS } from '../../../src/errors/features/upgrade.ts';
import { startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { clusterOn, lacksVersion, partOf, startUpgrade, upgrade, versionOf } from '../../support/major-upgrade.ts';
import { ctl } from '../../support/restores.ts';
import { switchOver } from '../../support/routing.ts';

test.skipIf(lacksVersion(13, 17))(
  'a kept replica leads back until the upgrade is finished',
  { timeout: 600_000 },
  async () => {
    const cluster = await clusterOn(13, { dcs: { kornak: { leader_ttl: 8 } } });
    await startMembers(cluster);
    const primary = await switchOver(cluster);
    const [kept = primary, linked = primary] = cluster.others(primary);
    await primary.sql('create unlogged table cache as select 1 as n');
    await linked.sql("alter system set work_mem = '7MB'");
    const writer = await startWriter(cluster);

    const task = await (await startUpgrade(primary, 17, { keep: kept.name }))();
    expect(task.problem).toBeUndefined();
    expect(task.result).toMatchObject({ version: 17, notes: [] });
    expect(await partOf(linked)).toMatchObject({ stage: 'switched' });
    await writer.acknowledges();
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
    expect(await primary.sql('table cache')).toEqual([{ n: 1 }]);
    expect(await linked.show('work_mem')).toBe('7MB');
    expect(await cluster.storeValue('history')).toBeUndefined();
    await until(
      'no WAL is retained for the kept member',
      async () => (await primary.sql('select from pg_replication_slots')).length === 1,
    );

    await primary.sql('create table later ()');
    await kept.killAgent();
    kept.start();
    await until('the kept member answers', () => partOf(kept));
    expect((await kept.api('/reinitialize', { method: 'POST', body: {} })).text).toContain('upgrade --finish');
    expect(await kept.postgresPids()).toEqual([]);
    expect(await ctl(kept, 'upgrade', '--undo', '--dry-run')).toMatch(/discards every commit since 2\d{3}-/);
    expect(await upgrade(kept, '--undo')).toMatchObject({ outcome: 'undone' });
    expect(await versionOf(cluster)).toBe(13);
    expect(await kept.sql("select to_regclass('later') as later")).toEqual([{ later: null }]);
    await upgrade(kept, '--finish');

    expect((await (await startUpgrade(kept, 17, { keep: linked.name }))()).problem).toBeUndefined();
    await upgrade(kept, '--finish');
    expect(await versionOf(cluster)).toBe(17);
    expect(
      cluster.members.flatMap(({ dir }) => readdirSync(dir)).filter((name) => /before-|upgrade-/.test(name)),
    ).toEqual([]);
    expect((await kept.ctl('upgrade', '--undo', '--force')).stderr).toContain(UPGRADE_ERRORS.nothingTo.code);
  },
);
