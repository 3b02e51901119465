import { join } from 'node:path';
import { expect, test } from 'vitest';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { run } from '../../../src/local/process/run.ts';
import { backupJson, backupsReady, gatedPgBackRest, HAS_PGBACKREST } from '../../support/backups.ts';
import { startPair } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { shopCluster } from '../../support/realistic-database.ts';
import { ctl, scratchDirectory } from '../../support/restores.ts';
import { BUILD_TIMEOUT_MS, buildRelease, historyHasRelease, PREVIOUS_RELEASE } from './released-checkout.ts';

test.skipIf(!HAS_PGBACKREST || !historyHasRelease(PREVIOUS_RELEASE))(
  'an upgraded leader undoes the restores of the previous release, and works with its replica and its kornakctl',
  { timeout: BUILD_TIMEOUT_MS + 300_000 },
  async () => {
    const release = await buildRelease(PREVIOUS_RELEASE);
    const gate = gatedPgBackRest(scratchDirectory(), 'restore', 'waits');
    const upgraded = new Set<string>();
    const cluster = await shopCluster({
      pgBackRest: gate.program,
      dcs: { postgresql: { use_pg_rewind: true } },
      command:
        (name) =>
        (...args) => [process.execPath, join(upgraded.has(name) ? PACKAGE_ROOT : release, 'bin/kornak'), ...args],
    });
    const { leader, replica } = await startPair(cluster);
    const oldCtl = (...args: readonly string[]) =>
      run([process.execPath, join(release, 'bin/kornakctl'), '-c', leader.file, ...args]);
    const operations = async () => JSON.parse((await leader.ctl('operations', '--json')).stdout) as { state: string }[];
    const tasks = async (): Promise<unknown> => JSON.parse((await leader.api('/kornak/backup/tasks')).text);

    // The current kornakctl drives the old agents through one complete restore, and into a second one.
    await leader.sql('create table notes as select 1 as id');
    await backupsReady(leader);
    expect(await backupJson(leader, 'create')).toMatchObject({ ok: true });
    await ctl(leader, 'restore', '--latest', '--force');
    await leader.sql('insert into notes values (2)');
    gate.close();
    const unfinished = oldCtl('restore', '--latest', '--force');
    await until('the second restore reads the backup', gate.isReached, 60_000);
    expect((await operations()).filter(({ state }) => state !== 'succeeded')).toMatchObject([
      { kind: 'restore', member: leader.name, state: 'running' },
    ]);

    const oldTasks = await tasks();
    leader.signal('SIGUSR2');
    await leader.exited();
    upgraded.add(leader.name);
    leader.start();
    expect((await unfinished).code).toBe(1);
    gate.open();
    await backupsReady(leader);
    expect(await tasks()).toEqual(expect.arrayContaining(oldTasks as unknown[]));
    // An interrupted restore that has not stopped the cluster blocks nothing.
    const restore = expect.objectContaining({ kind: 'restore', state: 'interrupted' });
    await expect.poll(operations, { timeout: 30_000, interval: 1_000 }).toContainEqual(restore);
    expect(await backupJson(leader, 'expire')).toMatchObject({ ok: true, expired: [] });

    expect(await oldCtl('restore', '--undo', '--force')).toMatchObject({ code: 0 });
    expect(await leader.sql('select id from notes')).toHaveLength(2);
    expect(await oldCtl('backup', 'create', '--member', replica.name)).toMatchObject({ code: 0 });
    expect(await operations()).toContainEqual(expect.objectContaining({ kind: 'backup', state: 'succeeded' }));

    await ctl(leader, 'restore', '--undo', '--force');
    await cluster.healthy();
    for (const member of cluster.members) expect(await member.sql('select id from notes')).toEqual([{ id: 1 }]);
    expect(await ctl(leader, 'stats', 'load')).not.toContain('is missing');
    expect((await oldCtl('list')).stdout).toContain('streaming');
  },
);
