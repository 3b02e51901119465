import { expect, test } from 'vitest';
import { backupJson, backupsReady, backupStatus, gatedPgBackRest, HAS_PGBACKREST } from '../../support/backups.ts';
import { startMembers, startPair } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { contentsOf, createShop, shopCluster } from '../../support/realistic-database.ts';
import { ctl, scratchDirectory } from '../../support/restores.ts';

test.skipIf(!HAS_PGBACKREST)('expiry waits for a clone and for a restore, and then runs by itself', async () => {
  const gate = gatedPgBackRest(scratchDirectory(), 'restore', 'waits');
  const cluster = await shopCluster({
    pgBackRest: gate.program,
    backup: { retention: { full: 1, days_after_restore: 0 }, clone_replicas: true },
  });
  const { leader, replica } = await startPair(cluster);
  await createShop(leader);
  await backupsReady(leader);
  expect(await backupJson(leader, 'create')).toMatchObject({ ok: true, member: replica.name, notes: [] });
  await until('the primary has announced the backup', async () => /"clone_from": ?"/.test(await cluster.storeDump()));
  const contents = await contentsOf(leader);
  const readers = {
    clone: ['reinit', 'demo', replica.name, '--force', '--wait'],
    restore: ['restore', '--latest', '--force'],
  };

  for (const [kind, command] of Object.entries(readers)) {
    gate.close();
    const reading = ctl(leader, ...command);
    await until(`the ${kind} is about to read the backup`, gate.isReached, 60_000);
    const naming = expect.stringMatching(`${kind} \\d{8}T`) as string;
    expect(await backupJson(leader, 'create')).toMatchObject({ ok: true, expired: [], notes: [naming] });
    expect(await backupJson(leader, 'expire')).toMatchObject({ code: 'KN0140', error: naming });
    expect((await backupJson(leader, 'list')).backups).toHaveLength(2);

    gate.open();
    await reading;

    await until(
      'the old backup has expired',
      async () => (await backupStatus(leader)).listing?.backups.length === 1,
      60_000,
    );
    await cluster.healthy();
    expect(await contentsOf(leader)).toEqual(contents);
    await backupsReady(leader);
  }
});

test.skipIf(!HAS_PGBACKREST)('while the archive cannot be listed, backups succeed and nothing expires', async () => {
  const gate = gatedPgBackRest(scratchDirectory(), 'repo-ls --io-timeout=5 --output=json', 'fails');
  const cluster = await shopCluster({ members: ['a'], pgBackRest: gate.program, backup: { retention: { full: 1 } } });
  const [primary] = await startMembers(cluster);
  await backupsReady(primary);
  const { label } = await backupJson(primary, 'create');

  gate.close();
  for (const type of ['full', 'diff'])
    expect(await backupJson(primary, 'create', '--type', type)).toMatchObject({ backup: { type }, expired: [] });
  expect(await backupJson(primary, 'expire')).toMatchObject({ ok: false });

  gate.open();
  await backupJson(primary, 'expire');
  const { backups = [] } = await backupJson(primary, 'list');
  expect(backups.map((backup) => backup.label === label)).toEqual([false, false]);
});
