// The files in which a member records the state of its data. state-files.test.ts has those of a complete member.
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { awaitDataVolume } from '../../../src/agent/data-volume.ts';
import type { LocalConfig } from '../../../src/config/local-config.ts';
import { decodePages } from '../../../src/features/cache/page-set.ts';
import { CHECKSUM_RECORD } from '../../../src/features/checksums/record.ts';
import type { PostgresOptions } from '../../../src/postgres/access/base/options.ts';
import { copyMark, unfinishedWork } from '../../../src/postgres/access/data/unfinished-mark.ts';
import type { Installation } from '../../../src/postgres/access/programs/installation.ts';
import { readCollationRecord } from '../../../src/postgres/jobs/collations/collation-record.ts';
import { notedEntries } from '../../../src/postgres/jobs/directories/clone-tablespaces.ts';
import { readRecords } from '../../../src/postgres/jobs/directories/divergence-archive.ts';
import { UpdateMarkerWatch } from '../../../src/postgres/observe/fitness/update-marker.ts';
import { readVolumes } from '../../../src/postgres/observe/fitness/volume-record.ts';
import { AheadWatch } from '../../../src/postgres/observe/health/ahead-watch.ts';
import { directoryId } from '../../../src/postgres/observe/health/checksum-failures.ts';
import { readCrashes } from '../../../src/postgres/observe/health/crash-record.ts';
import { knownDamage } from '../../../src/postgres/observe/health/known-damage.ts';
import { readLostFiles } from '../../../src/postgres/observe/storage/lost-files-record.ts';
import { directoryWith, storedBy } from './stored.ts';

describe('stored by 0.4.0', () => {
  const stored = storedBy('0.4.0');

  test('both holds on a standby that has WAL which its primary lost', async () => {
    const dir = await directoryWith({});
    await mkdir(join(dir, 'divergence'));
    for (const [name, text] of Object.entries(stored.memberFiles)) await writeFile(join(dir, name), text);
    const watch = new AheadWatch({ dataDir: dir } as PostgresOptions, {} as Installation, vi.fn());
    await watch.load(false);
    expect(watch.isAhead).toBe(true);
    const [record] = await readRecords({ stateDir: dir } as PostgresOptions);
    expect([record?.state, record?.isProtected]).toEqual(['held', true]);
  });
});

describe('stored by 0.5.0', () => {
  const stored = storedBy('0.5.0');

  test("a member's crashes and volumes", async () => {
    const dir = await directoryWith(stored.files);
    expect(await readCrashes(dir)).toMatchObject(JSON.parse(stored.files['crashes.json']).crashes);
    const volumes = await readVolumes({ dataDir: dir, stateDir: dir, runAs: undefined });
    expect(volumes).toMatchObject(JSON.parse(stored.files['volumes.json']).volumes);
  });
});

describe('stored by 0.6.0', () => {
  const stored = storedBy('0.6.0');

  test('an unfinished checksum pass that has found damage', () => {
    expect(CHECKSUM_RECORD.parse(JSON.parse(stored.checksums))).toMatchObject(JSON.parse(stored.checksums));
  });

  test('a primary that is closed for a new collation library', async () => {
    const dir = await directoryWith(stored.files);
    expect(readCollationRecord({ stateDir: dir })).toMatchObject(JSON.parse(stored.files['collations.json']));
  });

  test('the agent waits for the recorded data volume', async () => {
    const dir = await directoryWith({});
    await writeFile(join(dir, 'data-volume.json'), stored.files['data-volume.json'].replaceAll('/srv/test', dir));
    const log = vi.fn();
    const config = { postgresql: { dataDir: join(dir, 'data') }, kornak: { stateDir: dir } };
    const waiting = awaitDataVolume(config as LocalConfig, { log });
    await expect.poll(() => log.mock.lastCall?.[2], { timeout: 10_000 }).toMatchObject({ code: 'KN1117' });
    await rm(join(dir, 'data-volume.json'));
    await waiting;
  });
});

describe('stored by 0.7.0', () => {
  const stored = storedBy('0.7.0');

  test("a crash's statement, and a replica's new collation library", async () => {
    const dir = await directoryWith(stored.files);
    expect(await readCrashes(dir)).toMatchObject([
      { ...JSON.parse(stored.files['crashes.json']).crashes[0], statement: 'SELECT' },
    ]);
    expect(readCollationRecord({ stateDir: dir })).toMatchObject(JSON.parse(stored.files['collations.json']));
  });

  test('the damage that a checksum pass has found', async () => {
    const dir = await directoryWith(stored.files);
    await writeFile(join(dir, 'PG_VERSION'), '15');
    const record = stored.files['damaged-pages.json'].replace('DIRECTORY', await directoryId(dir));
    await writeFile(join(dir, 'damaged-pages.json'), record);
    expect(await knownDamage({ dataDir: dir, stateDir: dir })).toBeDefined();
  });

  test('the marker of an update', async () => {
    const dir = await directoryWith(stored.files);
    vi.setSystemTime(JSON.parse(stored.files.updating).until_ms - 60_000);
    onTestFinished(() => void vi.useRealTimers());
    const watch = new UpdateMarkerWatch(vi.fn(), join(dir, 'updating'));
    await expect.poll(() => watch.consider(4700)).toMatchObject([{ kind: 'library' }, { kind: 'updating' }]);
  });
});

describe('stored by 0.9.0', () => {
  const stored = storedBy('0.9.0');

  test("a primary's list of cached pages", () => {
    expect(decodePages(stored.pages)).toEqual([0, 7, 8, 1_000]);
  });
});

describe('stored by 0.10.0', () => {
  const stored = storedBy('0.10.0');

  test('a finding of lost files still counts', async () => {
    const { version: _, ...finding } = JSON.parse(stored.files['lost-files.json']);
    expect(await readLostFiles({ stateDir: await directoryWith(stored.files), runAs: undefined })).toMatchObject(
      finding,
    );
  });
});

describe('stored by 0.11.0', () => {
  const stored = storedBy('0.11.0');

  test.each(Object.entries(stored.lostFiles))('a finding about a lost %s still counts', async (_, text) => {
    const { detail, isReplaced, postmaster } = JSON.parse(text);
    const stateDir = await directoryWith({ 'lost-files.json': text });
    expect(await readLostFiles({ stateDir, runAs: undefined })).toMatchObject({ detail, isReplaced, postmaster });
  });

  test("an unfinished clone, and the names in its source's directory", async () => {
    const stateDir = await directoryWith(stored.files);
    expect(await unfinishedWork({ stateDir })).toBe('clone');
    expect(await notedEntries({ stateDir } as never)).toEqual(['PG_VERSION', 'base', 'server.crt']);
  });
});

describe('stored by 0.12.0', () => {
  const stored = storedBy('0.12.0');

  test('a finding about lost files still counts', async () => {
    const stateDir = await directoryWith(stored.files);
    expect(await readLostFiles({ stateDir, runAs: undefined })).toMatchObject({
      detail: 'base was deleted',
      postmaster: { pid: 4711 },
    });
  });

  test.each([
    ['/srv/kornak/data', 'begun'],
    ['/srv/kornak/other', 'elsewhere'],
  ])('seen from %s, the unfinished clone in /srv/kornak/data is "%s"', async (dataDir, kind) => {
    const stateDir = await directoryWith(stored.files);
    expect(await copyMark({ stateDir, dataDir, runAs: undefined })).toEqual({ kind });
  });
});

describe('stored by 0.13.0', () => {
  test('the entries of a clone, beside the identities of its tablespaces', async () => {
    const stateDir = await directoryWith(storedBy('0.13.0').files);
    expect(await notedEntries({ stateDir } as never)).toEqual(['PG_VERSION', 'base']);
  });
});
