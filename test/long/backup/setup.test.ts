// Turning backups on in a running cluster, and the errors of a repository or a program that cannot be used.
import { chmod, mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { backupSettings, repositoryOf } from '../../../lab/backup/repository.ts';
import {
  backupJson,
  backupsReady,
  backupStatus,
  HAS_PGBACKREST,
  repositoryFiles,
  writeSegments,
} from '../../support/backups.ts';
import { LONG_LEASE } from '../../support/cluster-fixtures.ts';
import { expectEvent } from '../../support/events.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';

let cluster: TestCluster;
let primary: TestMember;

const patch = (body: object) => primary.api('/config', { method: 'PATCH', body });
const serverConf = () => readFile(`${primary.dataDir}/postgresql.conf`, 'utf8');
const reports = (code: string) =>
  until(`the status reports ${code}`, async () =>
    (await backupStatus(primary)).problems.some((each) => each.code === code),
  );

async function editLocal(backup: object | null): Promise<void> {
  await primary.edit({ kornak: { backup } });
  await primary.api('/reload', { method: 'POST' });
}

async function damage(path: string): Promise<void> {
  await writeFile(path, (await readFile(path)).fill(0xaa, 20, 60));
}

describe.skipIf(!HAS_PGBACKREST)('a cluster of one', () => {
  beforeAll(async () => {
    cluster = await prepareCluster({ members: ['a'], dcs: { kornak: LONG_LEASE } });
    cluster.startAll();
    primary = await cluster.healthy();
  });
  afterAll(() => cluster.stop());

  test('without a repository, the commands say how to set one', async () => {
    expect(await backupJson(primary, 'create')).toMatchObject({ ok: false, code: 'KN0101' });
    expect(await primary.ctl('backup', 'list')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('KN0101') as string,
    });
  });

  test('a missing or old pgBackRest is reported, and PostgreSQL is left as it was', async () => {
    const program = join(cluster.dir, 'old-pgbackrest');
    const backup = await backupSettings(cluster);
    await editLocal({ ...backup, program });
    await reports('KN0104');
    await patch({ kornak: { backup } });
    expect(await backupJson(primary, 'create')).toMatchObject({ code: 'KN0104' });
    expect(await serverConf()).not.toContain('archive_');
    await writeFile(program, '#!/bin/sh\necho pgBackRest 2.33\n', { mode: 0o755 });
    await reports('KN0105');
  });

  test("the user's own archive_command is left alone", async () => {
    await writeFile(`${primary.dataDir}/postgresql.base.conf`, "\narchive_command = 'cp %p /archive/%f'\n", {
      flag: 'a',
    });
    await editLocal(null);
    await reports('KN0106');
    expect(await backupJson(primary, 'create')).toMatchObject({ code: 'KN0106' });
    expect(await serverConf()).not.toMatch(/archive_|restore_command/);
    expect(await repositoryFiles(cluster, /./)).toEqual([]);
  });

  test('one setting and one restart turn backups on', async () => {
    await writeFile(`${primary.dataDir}/postgresql.base.conf`, "archive_command = ''\n", { flag: 'a' });
    await editLocal({ passphrase: 'correct horse #1' });
    await reports('KN0107');
    await until('a restart is pending', async () => (await primary.api('/patroni')).json['pending_restart'] === true);
    expect(await backupJson(primary, 'create')).toMatchObject({ code: 'KN0107' });
    await primary.ctl('restart', 'demo', '--pending', '--force');
    await backupsReady(primary);
    expect((await primary.ctl('backup', 'status')).stdout).not.toContain('KN0107');
    const types = [];
    for (const type of ['incr', 'diff', 'incr'])
      types.push((await backupJson(primary, 'create', '--type', type)).backup?.type);
    expect(types).toEqual(['full', 'diff', 'incr']);
    expect(await backupJson(primary, 'list')).toMatchObject({ encrypted: true, gaps: [], restorable: [{}] });
    expect(await backupJson(primary, 'verify')).toMatchObject({ ok: true, backups: 3 });
    expect(`${await cluster.storeDump()}${await primary.log()}`).not.toContain('horse');
    expect((await primary.ctl('backup', 'status')).code).toBe(0);
  });

  test('a wrong passphrase changes nothing', async () => {
    const before = await repositoryFiles(cluster, /\/backup\//);
    await editLocal({ passphrase: 'wrong' });
    await reports('KN0122');
    expect(await backupJson(primary, 'create')).toMatchObject({ code: 'KN0122' });
    await editLocal({ passphrase: 'correct horse #1' });
    await backupsReady(primary);
    expect(await repositoryFiles(cluster, /\/backup\//)).toEqual(before);
  });

  test('a repository that is unreadable or not mounted is not created again', async () => {
    const path = repositoryOf(cluster);
    await chmod(path, 0);
    expect(await backupJson(primary, 'create')).toMatchObject({ code: 'KN0120' });
    await rename(path, `${path}.unmounted`);
    await mkdir(path);
    await chmod(path, 0o777);
    expect(await backupJson(primary, 'list')).toMatchObject({ code: 'KN0124' });
    expect(await backupJson(primary, 'create')).toMatchObject({ code: 'KN0124' });
    await rm(path, { recursive: true });
    await chmod(`${path}.unmounted`, 0o755);
    await rename(`${path}.unmounted`, path);
    await backupsReady(primary);
  });

  test('a drill fails if a query returns false, and leaves a live tablespace alone', async () => {
    await editLocal({ drill: { sql: ['select true', { database: 'template1', sql: 'select 1 = 2' }] } });
    await until('the drill fails', async () => (await backupJson(primary, 'drill')).code === 'KN0164');
    await editLocal({ drill: null });
    await primary.sql(`copy (select where false) to program 'mkdir ${primary.dir}/space'`);
    await primary.sql(`create tablespace space location '${primary.dir}/space'`);
    await primary.sql('create table spaced tablespace space as select 1 as n');
    expect(await backupJson(primary, 'drill')).toMatchObject({ ok: true });
    await backupJson(primary, 'create');
    await primary.sql('insert into spaced values (2)');
    expect(await backupJson(primary, 'drill')).toMatchObject({ ok: true });
    expect(await primary.sql('checkpoint').then(() => primary.sql('select n from spaced'))).toHaveLength(2);
  });

  test('a damaged backup is never listed as good again, and nothing builds on it', async () => {
    const label = (await backupJson(primary, 'list')).backups?.at(-1)?.label ?? '';
    for (const path of await repositoryFiles(cluster, new RegExp(`${label}/bundle/`))) await damage(path);
    expect(await backupJson(primary, 'verify')).toMatchObject({ code: 'KN0128' });
    expect((await backupJson(primary, 'list')).backups?.map(({ state }) => state)).toEqual([
      'ok',
      'ok',
      'ok',
      'damaged',
    ]);
    expect(await backupJson(primary, 'drill')).toMatchObject({ code: 'KN0128' });
    expect(await backupJson(primary, 'expire')).toMatchObject({ code: 'KN0147' });
    expect(await backupJson(primary, 'expire', '--label', label, '--force')).toMatchObject({ expired: [label] });
    expect(await backupJson(primary, 'verify')).toMatchObject({ ok: true });
  });

  test('damaged WAL is a gap, and a new backup follows by itself', async () => {
    const [name] = await writeSegments(primary, 2);
    await damage(
      await until('it is archived', async () => (await repositoryFiles(cluster, new RegExp(`${name}-.*zst$`)))[0]),
    );
    expect(await backupJson(primary, 'verify')).toMatchObject({ code: 'KN0128' });
    await until('a backup covers the gap', async () => (await backupStatus(primary)).listing?.gaps[0]?.is_covered);
    expect((await backupJson(primary, 'list')).restorable).toHaveLength(2);
    await expectEvent(primary, `WAL is missing from the archive: ${name}`);
  });

  test('the retention expires old backups after a new one', async () => {
    await patch({ kornak: { backup: { retention: { full: 1 } } } });
    const { backup, expired } = await backupJson(primary, 'create');
    expect(expired).toHaveLength(4);
    expect(await backupJson(primary, 'list')).toMatchObject({ backups: [{ label: backup?.label }], gaps: [] });
  });

  test("another cluster's stanza is refused and stays as it was", async () => {
    const before = await repositoryFiles(cluster, /\/backup\//);
    const other = await prepareCluster({ members: ['x'], scope: 'other', dcs: { kornak: LONG_LEASE } });
    try {
      const backup = { repository: { path: repositoryOf(cluster) }, stanza: 'demo', passphrase: 'correct horse #1' };
      await other.member('x').edit({ kornak: { backup } });
      other.startAll();
      expect(await backupJson(await other.healthy(), 'create')).toMatchObject({ code: 'KN0123' });
      expect(await backupJson(other.member('x'), 'expire')).toMatchObject({ code: 'KN0123' });
    } finally {
      await other.stop();
    }
    expect(await repositoryFiles(cluster, /\/backup\//)).toEqual(before);
  });

  test('a repository that has lost its backups starts over on request', async () => {
    for (const name of ['archive', 'backup']) await rm(join(repositoryOf(cluster), name), { recursive: true });
    expect(await backupJson(primary, 'create')).toMatchObject({ code: 'KN0124' });
    expect(await backupJson(primary, 'create', '--start-over')).toMatchObject({ ok: true });
  });
});
