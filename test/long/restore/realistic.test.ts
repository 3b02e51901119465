// Copies of the realistic database. A lone server is enough for that.
import { existsSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { adoptConfiguration } from '../../../src/features/restore/copy/copy-files.ts';
import { discardCopy } from '../../../src/features/restore/copy/prepare.ts';
import type { Instance } from '../../../src/features/copies/instance.ts';
import { endInspection, inspect } from '../../../src/features/restore/inspect.ts';
import type { CopyState } from '../../../src/features/restore/records.ts';
import type { Target } from '../../../src/features/restore/request.ts';
import { incomingCopy } from '../../../src/features/restore/run/incoming-copy.ts';
import type { LastSwitch } from '../../../src/features/restore/status.ts';
import { segmentNamesIn } from '../../../src/features/restore/source/wal-directory.ts';
import { LoneServer, valueAt } from '../../support/lone-server.ts';
import { binDirOf, describeVersions } from '../../support/postgres-versions.ts';
import { addTablespace, contentsOf, extensionsOf, inShop, startLoneShop } from '../../support/realistic-database.ts';
import { scratchDirectory } from '../../support/restores.ts';

const LATEST: Target = { kind: 'latest', value: '' };

async function open(server: LoneServer, target: Target) {
  const host = server.restoreHost();
  await endInspection(host);
  onTestFinished(async () => void (await endInspection(host)));
  const copy = await inspect(host, { target, inspect: true, ...server.source }, () => undefined);
  return { target: { host: copy.socket_dir, port: copy.port }, walDir: `${copy.data_dir}/pg_wal` };
}

/** All that a restore does before it stops the cluster. */
function prepare(host: Instance, first: Partial<CopyState>) {
  let state: CopyState = { label: 'copy', tablespaces: [], missed: [], ...first };
  onTestFinished(() => discardCopy(host, state));
  const update = (change: Partial<CopyState>) => Promise.resolve(void (state = { ...state, ...change }));
  return incomingCopy(host, state).recover({ state: () => state, update, progress: () => undefined });
}

describeVersions([15, 18], 'PostgreSQL %i', (version) => {
  test('moments before and after a new tablespace are restored, with the libraries and without their workers', async () => {
    const disks = scratchDirectory('fast', 'brief');
    const server = await startLoneShop(version);
    await server.sql('create role replicator login replication');
    expect(await server.sql("select current_setting('wal_compression') as value")).toBe('lz4');
    await server.takeBaseBackup();
    const mark = (name: string) =>
      server.sql(`select pg_create_restore_point('${name}')`).then(() => contentsOf(server));
    const before = await mark('before');
    await server.sql(`create tablespace brief location '${disks}/brief'`);
    await server.sql('drop tablespace brief');
    await addTablespace(server, `${disks}/fast`);
    const after = await mark('after');
    await inShop(server, 'delete from receipts where n > 9; checkpoint');
    const live = await contentsOf(server);

    expect(await contentsOf(await open(server, { kind: 'name', value: 'before' }))).toEqual(before);
    const copy = await open(server, { kind: 'name', value: 'after' });
    expect(await contentsOf(copy)).toEqual(after);

    const setting = (name: string) => valueAt(copy.target, `select current_setting('${name}') as value`);
    expect(await setting('shared_preload_libraries')).toBe(extensionsOf(version).join());
    expect(await setting('max_worker_processes')).toBe('0');
    // Replicas and later restores replay the first segment of the new timeline.
    const first = (await segmentNamesIn(copy.walDir)).find((name) => name.startsWith('00000002'));
    const records = await server.run('pg_waldump', '--rmgr=Tablespace', '--limit=3', `${copy.walDir}/${first}`);
    expect(records).toContain(`${disks}/fast`);

    await endInspection(server.restoreHost());
    expect([readdirSync(`${disks}/brief`), readdirSync(`${disks}/fast`).length]).toEqual([[], 1]);
    await server.pgCtl('restart');
    expect(await contentsOf(server)).toEqual(live);
  });

  test('a member whose limit is too low for the data is refused before the cluster stops', async () => {
    const server = await startLoneShop(version);
    await server.takeBaseBackup();
    await server.sql(
      `alter system set ${version < 18 ? 'max_replication_slots' : 'max_active_replication_origins'} = 20`,
    );
    const preparing = prepare(server.restoreHost(), { request: { target: LATEST, ...server.source } });
    await expect(preparing).rejects.toMatchObject({ problem: { code: 'KN0225' } });
  });
});

test('recovery passes a limit that was raised and lowered again', async () => {
  const server = await LoneServer.start();
  await server.takeBaseBackup();
  for (const limit of [150, 50]) {
    await server.sql(`alter system set max_connections = ${limit}`);
    await server.pgCtl('restart');
  }
  await server.sql('create table orders as select 1 as value');
  expect(await valueAt((await open(server, LATEST)).target, 'table orders')).toBe('1');
});

test("kept data that is behind the last leader is refused, unless the archive has the leader's last commit", async () => {
  const leader = await LoneServer.start();
  await leader.run('pg_basebackup', '-D', `${leader.dataDir}.copy`, '-N', '--checkpoint=fast');
  await leader.sql('create table orders as select 1 as value');
  await leader.pgCtl('stop');
  const [, lsn] = /Latest checkpoint location: +(\S+)/.exec(await leader.run('pg_controldata', leader.dataDir)) ?? [];
  const undone = { timeline: 2, leader_position: { member: 'b', timeline: 1, lsn, is_final: true } } as LastSwitch;
  const host = leader.restoreHost();

  await expect(prepare(host, { undone })).rejects.toMatchObject({ problem: { code: 'KN0226' } });

  const first = await prepare(host, { undone: { ...undone, wal_archive: leader.source.wal_archive } });
  // An undo that is rolled back after its promotion can be repeated.
  await first.promote(2);
  await prepare(host, { undone });
  expect(await valueAt({ host: host.context.dir, port: 1 }, 'table orders')).toBe('1');
});

test.skipIf(process.getuid?.() !== 0)('a link named postgresql.auto.conf is not followed as root', async () => {
  const server = await LoneServer.start();
  const dir = scratchDirectory();
  const link = `${server.dataDir}/postgresql.auto.conf`;
  const secret = `${server.dir}/secret`;
  writeFileSync(secret, 'only for root\n', { mode: 0o600 });
  rmSync(link);
  symlinkSync(secret, link);

  await expect(adoptConfiguration(server.restoreHost(), dir, false)).rejects.toMatchObject({
    problem: { code: 'KN0228' },
  });

  expect(readFileSync(secret, 'utf8')).toBe('only for root\n');
  rmSync(secret);
  expect(existsSync(`${dir}/postgresql.auto.conf`)).toBe(false);
});

test('a PostgreSQL that would delete a newer tablespace does not start recovery', async () => {
  const dir = scratchDirectory('space');
  const server = await LoneServer.start();
  await server.takeBaseBackup();
  await server.sql(`create tablespace space location '${dir}/space'`);
  for (const name of ['initdb', 'pg_controldata']) symlinkSync(`${binDirOf(15)}/${name}`, `${dir}/${name}`);
  writeFileSync(`${dir}/postgres`, '#!/bin/sh\necho "postgres (PostgreSQL) 13.4"\n', { mode: 0o755 });
  const host = { ...server.restoreHost(), binaries: { dir, majorVersion: 15 } };
  await expect(prepare(host, { request: { target: LATEST, ...server.source } })).rejects.toMatchObject({
    problem: { code: 'KN0219' },
  });
});
