// The stored formats that release 0.4.0 added. test/long/upgrade/installed-records.ts has those that need a cluster.
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { decodeMember } from '../../../src/core/layout/member-key.ts';
import { decodeLast, decodeTerm } from '../../../src/core/layout/own-keys.ts';
import { decodeSettings } from '../../../src/features/backup/saved-settings.ts';
import { availabilityOf } from '../../../src/features/probe/history.ts';
import { HISTORY } from '../../../src/features/probe/status.ts';
import type { Installation } from '../../../src/postgres/access/programs/installation.ts';
import { AheadWatch } from '../../../src/postgres/observe/health/ahead-watch.ts';
import type { PostgresOptions } from '../../../src/postgres/access/base/options.ts';
import { readRecords } from '../../../src/postgres/jobs/directories/divergence-archive.ts';
import type { ObservedHost } from '../../../src/setup/observe/facts.ts';
import { rebuildOn } from '../../../src/setup/observe/rebuild-record.ts';
import { recordOn } from '../../../src/setup/observe/recovery-record.ts';
import { released } from './released.ts';

type Stored = Record<'term' | 'last' | 'probeHistory' | 'annotation', string> &
  Record<'members' | 'memberFiles' | 'hostFiles', Record<string, string>>;

const stored = released('stored', '0.4.0') as Stored;
const at = (lsn: bigint) => ({ timeline: 2, lsn });

test('the WAL positions of a term and of the last leader', () => {
  expect(decodeTerm(stored.term).value?.wal).toEqual({ confirmed: at(4000n), expected: at(6000n), missed: at(7000n) });
  expect(decodeLast(stored.last).value).toMatchObject({ ...at(6000n), confirmed: at(4000n) });
});

test.each(Object.entries(stored.members))('a member whose WAL is %s', (state, text) => {
  expect(decodeMember(text).value.kornak?.wal).toEqual({ state, end: at(5000n) });
});

test('both holds on a standby that has WAL which its primary lost', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-compat-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await mkdir(join(dir, 'divergence'));
  for (const [name, text] of Object.entries(stored.memberFiles)) await writeFile(join(dir, name), text);
  const watch = new AheadWatch({ dataDir: dir } as PostgresOptions, {} as Installation, vi.fn());
  await watch.load(false);
  expect(watch.isAhead).toBe(true);
  const [record] = await readRecords({ stateDir: dir } as PostgresOptions);
  expect([record?.state, record?.isProtected]).toEqual(['held', true]);
});

test("the probe's outages and gaps", () => {
  const history = HISTORY.parse(JSON.parse(stored.probeHistory));
  expect(availabilityOf(history, Date.parse(history.since) + 60_000)).toMatchObject({
    observedMs: 40_000,
    downMs: 3_000,
    outages: [{ planned: 'switchover' }],
  });
});

test("the cluster file in a backup's annotation", () => {
  expect(decodeSettings(stored.annotation)).toMatchObject({
    file: { cluster: 'shop', nodes: { pg1: '10.0.0.11' } },
    config: { synchronous_mode: true },
    isSecond: true,
  });
});

test("a host's records of a recovery and of a rebuild", () => {
  const files = new Map(Object.entries(stored.hostFiles).map(([path, content]) => [path, { content }]));
  const host = { facts: { files, manifest: { files: [...files.keys()] } } } as unknown as ObservedHost;
  expect(recordOn([host])).toMatchObject({ isFinished: true, lost: [{ name: 'pg1', address: '10.0.0.11' }] });
  expect(rebuildOn([host])).toMatchObject({
    isRehearsal: true,
    isRestored: false,
    time: { utc: '2026-12-30T10:00:00Z' },
  });
});
