// What dumps, imports and major upgrades have stored. The long tier restores such dumps and resumes such imports.
import { mkdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { listDumps } from '../../../src/features/dump/directory.ts';
import { markStatements } from '../../../src/features/dump/refresh.ts';
import { STAND_IN, WITHOUT_LOGIN, WITHOUT_RIGHTS } from '../../../src/features/dump/roles.ts';
import { DUMP_LISTING } from '../../../src/features/dump/status.ts';
import type { Context } from '../../../src/features/dump/tools.ts';
import { readRecords } from '../../../src/features/import/record.ts';
import { MANIFEST } from '../../../src/features/upgrade/transfer/manifest.ts';
import { directoryWith, storedBy } from './stored.ts';

test.each(['0.8.0', '0.10.0'] as const)('the record of an unfinished import of %s is not refused', async (version) => {
  const text = storedBy(version).import;
  expect(await readRecords(() => Promise.resolve([{ record: JSON.parse(text) }]))).toEqual([JSON.parse(text)]);
});

describe('stored by 0.5.0', () => {
  const stored = storedBy('0.5.0');

  test("a major upgrade's manifest", () => {
    expect(MANIFEST.parse(JSON.parse(stored.upgradeManifest))).toMatchObject(JSON.parse(stored.upgradeManifest));
  });
});

describe('stored by 0.9.0', () => {
  const stored = storedBy('0.9.0');

  test("a manifest keeps its system identifier, and each database's OID and grants", async () => {
    const path = await directoryWith(stored.files);
    const { version: _, ...dump } = JSON.parse(stored.files['manifest.json']);
    await mkdir(join(path, 'shop', dump.id), { recursive: true });
    await rename(join(path, 'manifest.json'), join(path, 'shop', dump.id, 'manifest.json'));
    const listing = await listDumps({ scope: 'shop', settings: () => ({ path }) } as unknown as Context);
    expect(DUMP_LISTING.parse(listing).dumps).toEqual([dump]);
  });

  test('the roles that a restore has created are still recognized by their comments', () => {
    expect([STAND_IN, WITHOUT_LOGIN, WITHOUT_RIGHTS]).toEqual(stored.roleComments);
  });
});

describe('stored by 0.10.0', () => {
  const stored = storedBy('0.10.0');

  test('a staging copy has the comment by which a later restore recognizes it', () => {
    const source = { database: 'shop', stored: { dumped: { oid: '16387' } } };
    expect(markStatements({ database: 'staging', source, access: { isOwn: false }, request: {} } as never)).toEqual([
      stored.stagingMark,
    ]);
  });
});
