// A bucket with versioning and object lock, which the members use with the manual's policy.
import { createHash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import { newerPrograms } from '../../../lab/debian/newer-programs.ts';
import { localReaders } from '../../../src/features/backup/cli/local-listing.ts';
import { locateInBucket } from '../../../src/features/repository/pgbackrest/bucket-history.ts';
import { writeRepository } from '../../../src/features/repository/pgbackrest/repository.ts';
import { settingsFor } from '../../../src/features/repository/settings.ts';
import { findServerOwner } from '../../../src/local/process/postgres-account.ts';
import { describeSource } from '../../../src/setup/rebuild/on-node.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { backupJson, backupsReady, hasPgBackRest, NEWEST_PGBACKREST, writeSegments } from '../../support/backups.ts';
import { startPair } from '../../support/cluster-fixtures.ts';
import { prepareCluster, until } from '../../support/kornak-cluster.ts';
import { BUCKET_SETTINGS, createLockedBucket, xmlValues } from '../../support/locked-bucket.ts';
import { realClock } from '../../support/real-clock.ts';
import { scratchDirectory } from '../../support/restores.ts';
import { hasServer, startMinio } from '../../support/storage-servers.ts';

async function startBucket(policy?: string) {
  const { s3, request } = await startMinio('unused');
  const bucket = await createLockedBucket(request, s3, policy);
  return { ...bucket, s3: { ...s3, bucket: 'backups', ...bucket.keys } };
}

const MOVED = 'restored-20240116T130000Z';
const OWN_DIRECTORIES = ['archive/*', 'backup/*'];

/** The key may read only pgBackRest's own directories, and by default list only those. */
async function startNarrowBucket({ listsAll = false } = {}) {
  const Effect = 'Allow';
  const Resource = 'arn:aws:s3:::backups';
  const Statement = [
    {
      Effect,
      Action: 's3:ListBucket',
      Resource,
      ...(!listsAll && { Condition: { StringLike: { 's3:prefix': OWN_DIRECTORIES } } }),
    },
    { Effect, Action: 's3:GetObject', Resource: OWN_DIRECTORIES.map((path) => `${Resource}/${path}`) },
  ];
  const { s3, asAdministrator } = await startBucket(JSON.stringify({ Version: '2012-10-17', Statement }));
  return { asAdministrator, backup: { program: NEWEST_PGBACKREST, repository: { s3 } } };
}

/** A backup.info or archive.info without backups. Its checksum is that of the same sections as JSON. */
function stanzaInfo(): string {
  const database = {
    'db-catalog-version': 202_209_061,
    'db-control-version': 1300,
    'db-id': 1,
    'db-system-id': 1,
    'db-version': '15',
  };
  const sections = {
    backrest: { 'backrest-format': 5, 'backrest-version': '2.45' },
    db: database,
    'db:history': { 1: database },
  };
  const checksum = createHash('sha1').update(JSON.stringify(sections)).digest('hex');
  const lines = Object.entries(sections).flatMap(([name, values]) => [
    `[${name}]`,
    ...Object.entries(values).map(([key, value]) => `${key}=${JSON.stringify(value)}`),
  ]);
  return [...lines, '[backrest]', `backrest-checksum="${checksum}"`, ''].join('\n');
}

async function locate(backup: object, time?: string) {
  const settings = settingsFor({ local: { kornak: { backup } }, shared: {} });
  const owner = findServerOwner();
  const deadline = deadlineIn(realClock, 60_000);
  const input = { settings, stanza: 'demo', dir: scratchDirectory() };
  return locateInBucket(
    await writeRepository(input, owner && { ...owner, user: 'postgres' }, deadline),
    time,
    deadline,
  );
}

describe.skipIf(!hasServer('minio') || !hasPgBackRest(NEWEST_PGBACKREST, '2.60'))(
  'a locked bucket',
  { timeout: 300_000 },
  () => {
    test("the policy keeps a node from deleting versions, and from changing the bucket's settings", async () => {
      const { asNode, asAdministrator, deleteEverything } = await startBucket();
      await asNode('PUT', '/file', 'text');
      await deleteEverything();
      const versions = async () => xmlValues(await asNode('GET', '?versions='), 'VersionId');
      const [marker, locked] = await versions();
      // No lock protects a delete marker, so only the policy can refuse this.
      await expect(asNode('DELETE', `/file?versionId=${marker}`)).rejects.toThrow('403');
      await asNode(
        'POST',
        '?delete=',
        `<Delete><Object><Key>file</Key><VersionId>${marker}</VersionId></Object></Delete>`,
      );
      for (const [name, xml] of Object.entries(BUCKET_SETTINGS))
        await expect(asNode('PUT', `?${name}=`, xml)).rejects.toThrow('403');
      await expect(asAdministrator('DELETE', `/file?versionId=${locked}`)).rejects.toThrow('400');
      expect(await versions()).toEqual([marker, locked]);
    });

    test('a narrow key does not take an emptied or overwritten path for the whole repository', async () => {
      const { backup, asAdministrator } = await startNarrowBucket();
      await asAdministrator('PUT', `/${MOVED}/backup/demo/backup.info`, stanzaInfo());
      const refusal = { problem: { code: 'KN0175' } };
      await expect(locate(backup)).rejects.toMatchObject(refusal);
      await expect(
        describeSource({ cluster: 'demo', backup: { ...backup, program: 'pgbackrest' } }),
      ).rejects.toMatchObject(refusal);
      await asAdministrator('PUT', '/backup/demo/backup.info', 'overwritten');
      await expect(locate(backup)).rejects.toMatchObject({
        problem: { hint: expect.stringContaining('may not list') },
      });
      await expect(locate(backup, new Date().toISOString())).rejects.toThrow('403');
      await expect(locate({ ...backup, subdirectory: MOVED })).rejects.toThrow('403');
    });

    test('a narrow key reads the stanza in the configured path, with a warning', async () => {
      const { backup, asAdministrator } = await startNarrowBucket();
      await asAdministrator('PUT', '/backup/demo/backup.info', stanzaInfo());
      await asAdministrator('PUT', '/archive/demo/archive.info', stanzaInfo());
      const notes = [expect.stringContaining('may not list')];
      expect(await locate(backup)).toMatchObject({ location: 's3://backups', notes });
      const file = join(scratchDirectory(), 'kornak.yml');
      await writeFile(file, JSON.stringify({ scope: 'demo', kornak: { backup } }));
      expect(await (await localReaders({}, file)).first()).toMatchObject({ notes });
    });

    test('a narrow key that sees the new path but cannot read it does not fall back to the old one', async () => {
      const { backup, asAdministrator } = await startNarrowBucket({ listsAll: true });
      for (const path of ['', `/${MOVED}`]) {
        await asAdministrator('PUT', `${path}/backup/demo/backup.info`, stanzaInfo());
        await asAdministrator('PUT', `${path}/archive/demo/archive.info`, stanzaInfo());
      }
      await expect(locate(backup)).rejects.toThrow('403');
    });

    test('an older pgBackRest gets an error with the remedy', async () => {
      const { s3, asNode } = await startBucket();
      // curl expands the range.
      await asNode('PUT', '/backup/demo/file-[1-1001]', 'text');
      for (const [program, code] of [
        ['/usr/bin/pgbackrest', 'KN0171'],
        [`${await newerPrograms(13)}/bin/pgbackrest`, 'KN0172'],
        [NEWEST_PGBACKREST, 'KN0173'],
      ]) {
        await expect(locate({ program, repository: { s3 } }, new Date().toISOString())).rejects.toMatchObject({
          problem: { code },
        });
      }
    });

    test('a running cluster is restored to a point after the deletion, and archives into a new path', async () => {
      const { s3, asNode, objects, deleteEverything } = await startBucket();
      const cluster = await prepareCluster({ members: ['a', 'b'] });
      onTestFinished(() => cluster.stop());
      await bootstrapWithBackups(cluster, { repository: null, retention: { full: 1 } });
      const backup = { program: NEWEST_PGBACKREST, repository: { s3: { ...s3, prefix: 'pg' } }, passphrase: 'sesame' };
      for (const member of cluster.members) await member.edit({ kornak: { backup } });
      const { leader, replica } = await startPair(cluster);
      const succeeds = async (...args: readonly string[]): Promise<void> => {
        const { code, stdout, stderr } = await leader.ctl(...args);
        expect(code, stdout + stderr).toBe(0);
      };
      await backupsReady(leader);
      await succeeds('backup', 'create');
      await writeSegments(leader, 1);
      await succeeds('backup', 'create');
      const { backups, stanza } = await backupJson(leader, 'list');
      expect(backups).toHaveLength(1);

      const before = await deleteEverything();
      await writeSegments(leader, 1);
      await leader.sql("select pg_create_restore_point('intact')");
      await leader.sql('drop table marks');
      expect((await leader.ctl('restore', '--latest', '--dry-run')).stderr).toMatch(/KN0124[^]*--repo-time/);
      await asNode('PUT', `/pg/backup/${stanza}/backup.info`, 'overwritten');
      for (const [time, code] of [
        ['in 1 hour', 'KN0170'],
        ['1 hour ago', 'KN0173'],
      ] as const)
        expect(await backupJson(leader, 'list', '--repo-time', time)).toMatchObject({ code });

      await succeeds('restore', '--to-name', 'intact', '--repo-time', before, '--force');
      await until('the replica has the rows', async () => (await replica.sql('table marks')).length === 2);
      await succeeds('backup', 'create');
      expect((await objects()).filter((key) => !key.startsWith('pg/restored-'))).toEqual([
        `pg/backup/${stanza}/backup.info`,
      ]);
      expect(await backupJson(leader, 'list', '--repo-time', before)).toMatchObject({ backups });
      expect(await backupJson(leader, 'list', '--repo-time', 'now')).toMatchObject({
        repository: expect.stringContaining('s3://backups/pg/restored-'),
        backups: [{ state: 'ok', timeline: 2 }],
      });
    });
  },
);
