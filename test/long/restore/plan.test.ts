// Restores that the plan refuses because of where they would write. A lone server is enough for that.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { archiveCurrentWal } from '../../../src/features/restore/archive-wal.ts';
import { endInspection, inspect } from '../../../src/features/restore/inspect.ts';
import { currentCatalog, survey } from '../../../src/features/restore/plan/survey.ts';
import { loopDisksRefused } from '../../../lab/faults/loop-disk.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { HAS_PGBACKREST } from '../../support/backups.ts';
import { archiveInto } from '../../support/lone-repository.ts';
import { LoneServer, valueAt } from '../../support/lone-server.ts';
import { scratchDirectory } from '../../support/restores.ts';

const target = { kind: 'latest', value: '' } as const;

function refusedWith(code: string) {
  return { problem: { code } };
}

test('a new cluster may archive into the archive that it is restored from only with --take-over-archive', async () => {
  const server = await LoneServer.start();
  await server.takeBaseBackup();
  const original = await server.sql('select system_identifier as value from pg_control_system()');
  const request = { target, ...server.source };
  const archiving = { archive_command: server.archiveCommand };
  const empty = server.restoreHost(archiving);
  const initialized = server.restoreHost(archiving, '7');

  await expect(survey(empty, request)).rejects.toMatchObject(refusedWith('KN0223'));
  await expect(survey(initialized, { ...request, from_cluster: 'demo' })).rejects.toMatchObject(refusedWith('KN0223'));
  await expect(survey(empty, { ...request, from_cluster: 'other', take_over_archive: true })).rejects.toMatchObject(
    refusedWith('KN0222'),
  );

  expect(await survey(empty, { ...request, take_over_archive: true })).toMatchObject({ takesOverArchive: true });
  for (const [host, inspects] of [
    [empty, true],
    [server.restoreHost(archiving, original), false],
    [server.restoreHost(), false],
  ] as const)
    expect(await survey(host, { ...request, inspect: inspects })).toMatchObject({ takesOverArchive: false });
});

test.skipIf(!HAS_PGBACKREST)('a restore sees WAL that is archived after its survey', async () => {
  const server = await LoneServer.start();
  await (
    await archiveInto(server)
  )('backup');
  const plain = server.restoreHost({}, await server.sql('select system_identifier as value from pg_control_system()'));
  const sources = () => ({ local: { kornak: { backup: { repository: { path: server.repository } } } }, shared: {} });
  const host = { ...plain, context: { ...plain.context, sources } };
  const found = await survey(host, { target });
  const segment = await server.sql('select pg_walfile_name(pg_create_restore_point($$a$$)) as value');
  expect(found.archived.has(segment)).toBe(false);

  expect(await archiveCurrentWal(host)).toBe(true);

  expect((await currentCatalog(host, { target }, found)).segments.has(segment)).toBe(true);
});

test.skipIf(!HAS_PGBACKREST)(
  "a new cluster from a base backup does not archive into the original's stanza unasked",
  async () => {
    const server = await LoneServer.start();
    await server.takeBaseBackup();
    const host = server.restoreHost();
    const request = { target, ...server.source };
    const takeover = { ...request, take_over_archive: true };
    const { dir, dataDir, repository } = server;

    await runChecked([...AS_POSTGRES, 'mkdir', repository]);
    expect(await survey(host, request)).toMatchObject({ takesOverArchive: false });

    const places = [
      `--repo1-path=${repository}`,
      `--lock-path=${dir}`,
      `--pg1-path=${dataDir}`,
      `--pg1-socket-path=${dir}`,
    ];
    await runChecked([
      ...AS_POSTGRES,
      'pgbackrest',
      '--no-config',
      '--log-level-file=off',
      '--stanza=demo',
      ...places,
      'stanza-create',
    ]);
    await expect(survey(host, request)).rejects.toMatchObject(refusedWith('KN0223'));
    expect(await survey(host, takeover)).toMatchObject({ takesOverArchive: true });
    expect(await survey(host, { ...request, inspect: true })).toMatchObject({ takesOverArchive: false });

    for (const name of ['backup.info', 'backup.info.copy'])
      writeFileSync(`${repository}/backup/demo/${name}`, 'damaged');
    await expect(survey(host, request)).rejects.toMatchObject(refusedWith('KN0122'));
    expect(await survey(host, takeover)).toMatchObject({ takesOverArchive: true });
  },
);

test.skipIf(loopDisksRefused() !== undefined)(
  'a data directory that is a mount point can be inspected, but is not replaced',
  async () => {
    const dataDir = `${scratchDirectory('data')}/data`;
    execFileSync('mount', ['--bind', dataDir, dataDir]);
    onTestFinished(() => void execFileSync('umount', ['--lazy', dataDir]));
    const server = await LoneServer.start(15, dataDir);
    await server.sql('create table orders as select 1 as value');
    await server.takeBaseBackup();
    const host = server.restoreHost();
    const request = { target, ...server.source };
    onTestFinished(async () => void (await endInspection(host)));

    await expect(survey(host, request)).rejects.toMatchObject(refusedWith('KN0218'));

    const { port, socket_dir: socketDir } = await inspect(host, { ...request, inspect: true }, () => undefined);
    expect(await valueAt({ host: socketDir, port }, 'table orders')).toBe('1');
  },
);

test("a base backup with another archive than the cluster's own is restored as a separate copy", async () => {
  const server = await LoneServer.start();
  await server.takeBaseBackup();
  const systemId = await server.sql('select system_identifier as value from pg_control_system()');
  const original = server.restoreHost({ archive_command: server.archiveCommand }, systemId);
  const copy = server.restoreHost({}, systemId);
  const request = { target, ...server.source };

  expect(await survey(original, request)).toMatchObject({ isSeparate: false });
  expect(await survey(copy, request)).toMatchObject({ isSeparate: true });
  expect(await survey(copy, { ...request, take_over_archive: true })).toMatchObject({ isSeparate: false });
});
