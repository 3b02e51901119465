import { expect, test } from 'vitest';
import { locationOf } from '../../../src/config/features/backup-repository.ts';
import { type BackupSettings, repositoriesOf, secondOf } from '../../../src/config/features/backup.ts';
import type { Instance } from '../../../src/features/copies/instance.ts';
import { settingsFor } from '../../../src/features/repository/settings.ts';
import {
  archiveMovesFor,
  assertMovable,
  moveArchives,
  moveArchivesBack,
} from '../../../src/features/restore/archive-move.ts';

const OLD = 'restored-20240116T120000Z';
const NEW = 'restored-20240216T120000Z';
const EARLIER = { repo_time: '2024-03-01T00:00:00Z' };
const BUCKETS = {
  repository: { s3: { bucket: 'one', prefix: 'pg' } },
  second: { repository: { gcs: { bucket: 'two' } } },
};
const documentOf = (backup: object) => ({ kornak: { backup } });
const sources = { local: documentOf(BUCKETS), shared: documentOf({ subdirectory: OLD }) };
const locationsIn = (settings: BackupSettings) => repositoriesOf(settings).map(([, each]) => locationOf(each));

test('a subdirectory applies to one repository of one cluster', () => {
  expect(locationsIn(settingsFor(sources))).toEqual([`s3://one/pg/${OLD}`, 'gs://two']);
  const other = documentOf({ second: { subdirectory: NEW } });
  expect(locationsIn(settingsFor(sources, other))).toEqual(['s3://one/pg', `gs://two/${NEW}`]);
});

test('the archive continues where it was found, unless earlier versions are restored', () => {
  const settings = settingsFor(sources);
  expect(archiveMovesFor(settings, OLD, {})).toEqual([]);
  expect(archiveMovesFor(settings, OLD, { ...EARLIER, inspect: true })).toEqual([]);
  expect(archiveMovesFor(secondOf(settings), NEW, {})).toMatchObject([{ isSecond: true, subdirectory: NEW }]);
  expect(archiveMovesFor(settings, OLD, EARLIER)[0]?.location).toMatch(/^s3:\/\/one\/pg\/restored-(?!2024)\w+$/);
});

test('a rollback returns the archive to its place', async () => {
  const config = { raw: sources.shared, revision: 1 };
  const dcs = {
    read: () => Promise.resolve({ view: { config } }),
    writeConfig: (_: string, raw: object) => Promise.resolve(Object.assign(config, { raw })),
  };
  const host = { context: { dcs, publish: () => undefined } } as unknown as Instance;
  const copy = { archiveMoves: archiveMovesFor(settingsFor(sources), NEW, {}) };
  await moveArchives(host, copy);
  expect(config.raw).toEqual(documentOf({ subdirectory: NEW }));
  await moveArchivesBack(host, copy);
  expect(config.raw).toEqual(sources.shared);
});

test("a restore is refused if the member's file would keep the archive in the old place", () => {
  const check = (backup: object) => () => {
    const context = { name: 'a', sources: () => ({ ...sources, local: documentOf(backup) }) };
    assertMovable({ context } as unknown as Instance, archiveMovesFor(settingsFor(sources), OLD, EARLIER));
  };
  expect(check(BUCKETS)).not.toThrow();
  expect(check({ ...BUCKETS, subdirectory: OLD })).toThrow(
    expect.objectContaining({ problem: expect.objectContaining({ code: 'KN0221' }) }),
  );
});
