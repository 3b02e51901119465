import { expect, test } from 'vitest';
import { coverageOf } from '../../../src/features/repository/coverage.ts';
import type { BackupStatus } from '../../../src/features/repository/status.ts';
import { catalogFrom } from '../../../src/features/restore/source/repository.ts';
import { aBackup, aCatalog, segment } from '../backup/a-catalog.ts';

const FIRST = segment(1, 3);
const DAMAGED = segment(1, 4);
const LAST = segment(1, 5);
const STORED_MS = Date.UTC(2024, 0, 1);
const files = new Map([FIRST, DAMAGED, LAST].map((name) => [name, STORED_MS]));
const CATALOG = { ...aCatalog([aBackup('A', 3, { hasPageErrors: true })], [...files.keys()]), files };

function segmentsAfterVerifying(atMs: number): readonly string[] {
  const listing = coverageOf(CATALOG, { damaged: [DAMAGED] });
  const status = { listing, last_verify: { finished_at: new Date(atMs).toISOString() } } as unknown as BackupStatus;
  return [...catalogFrom(CATALOG, status).segments.keys()];
}

test('a segment that a verification found damaged counts as missing', () => {
  expect(segmentsAfterVerifying(STORED_MS + 60_000)).toEqual([FIRST, LAST]);
});

test('a segment that was put back after the verification is used', () => {
  expect(segmentsAfterVerifying(STORED_MS - 60_000)).toEqual([FIRST, DAMAGED, LAST]);
});

test('page errors are known without the backup feature', () => {
  expect(catalogFrom(CATALOG, undefined).backups).toMatchObject([{ hasPageErrors: true }]);
});
