// The stored formats that release 0.5.0 added. test/long/routing/haproxy-local-proxy.test.ts runs its local proxy's file.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { readEndpoints } from '../../../src/client/connect/endpoints.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import { decodeRestore } from '../../../src/core/layout/restore-key.ts';
import { decodeSlotRecord, encodeSlotRecord } from '../../../src/core/layout/slots-key.ts';
import { NO_SLOT_RECORD } from '../../../src/core/model/slot-record.ts';
import { SavedScan } from '../../../src/features/backup/archive/saved-scan.ts';
import type { Setup } from '../../../src/features/backup/member/setup.ts';
import type { LocalMember } from '../../../src/features/feature.ts';
import { fencedHosts } from '../../../src/features/health/facts/fenced-hosts.ts';
import { ArchiveScanner } from '../../../src/features/repository/archive-scanner.ts';
import type { Contents } from '../../../src/features/repository/coverage.ts';
import { MANIFEST } from '../../../src/features/upgrade/transfer/manifest.ts';
import { readCrashes } from '../../../src/postgres/observe/health/crash-record.ts';
import { readVolumes } from '../../../src/postgres/observe/fitness/volume-record.ts';
import type { ObservedHost } from '../../../src/setup/observe/facts.ts';
import { recordOn } from '../../../src/setup/observe/recovery-record.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { realClock } from '../../support/real-clock.ts';
import { released } from './released.ts';

interface Stored extends Record<'slots' | 'member' | 'restore' | 'upgradeManifest', string> {
  readonly files: Record<`${'crashes' | 'volumes' | 'archive-index' | 'recovery' | 'endpoints'}.json`, string>;
}

const { files, ...stored } = released('stored', '0.5.0') as Stored;
let dir: string;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'kornak-compat-'));
  for (const [name, text] of Object.entries(files)) await writeFile(join(dir, name), text);
});
afterAll(() => rm(dir, { recursive: true }));

test('the record of logical slots loses nothing when it is written again', () => {
  const record = decodeSlotRecord(stored.slots).value ?? NO_SLOT_RECORD;
  expect(JSON.parse(encodeSlotRecord(record))).toMatchObject(JSON.parse(stored.slots));
});

test('a slot whose consumer is away also counts as stalled', () => {
  expect(decodeSlotRecord(stored.slots).value?.slots).toMatchObject([
    { name: 'feed', waitsFor: ['b'], idleAt: undefined, stalledAt: undefined },
    { name: 'away', dropping: 'disk', idleAt: 900n, stalledAt: 900n },
  ]);
});

test("a member's concerns, refused logins, slots and unchecked WAL", () => {
  const { value } = decodeMember(stored.member);
  expect(value.kornak).toMatchObject({ walUnchecked: true, slots: { ready: ['feed'] } });
  expect(JSON.parse(encodeMember(value))).toMatchObject(JSON.parse(stored.member));
});

test('a restore that overwrites the data', () => {
  expect(decodeRestore(stored.restore).value?.run).toMatchObject({ member: 'a', phase: 'starting', overwrites: true });
});

test("a major upgrade's manifest", () => {
  expect(MANIFEST.parse(JSON.parse(stored.upgradeManifest))).toMatchObject(JSON.parse(stored.upgradeManifest));
});

test("a member's crashes and volumes", async () => {
  expect(await readCrashes(dir)).toMatchObject(JSON.parse(files['crashes.json']).crashes);
  const volumes = await readVolumes({ dataDir: dir, stateDir: dir, runAs: undefined });
  expect(volumes).toMatchObject(JSON.parse(files['volumes.json']).volumes);
});

test('a scan of the archive starts from the saved index', async () => {
  const recheck = vi.spyOn(ArchiveScanner.prototype, 'recheck');
  onTestFinished(() => recheck.mockRestore());
  const setup = { id: '/mnt/backups shop', context: { dir }, repository: () => ({}) } as unknown as Setup;
  const contents = { systemId: '7', archiveId: '15-1', backups: [] } as unknown as Contents;
  const deadline = deadlineIn(realClock, 60_000);
  await new SavedScan(setup).recheck(contents, [], deadline);
  const scanner = recheck.mock.contexts[0] as ArchiveScanner;

  // The archive has grown by more directories than one scan lists, so only the index can describe the first.
  const directories = Array.from({ length: 15 }, (_, index) =>
    `000000010000000${(index + 1).toString(16)}`.toUpperCase(),
  );
  const archive = { list: () => Promise.resolve({ directories, files: new Map() }), history: vi.fn() };
  const { archived } = await scanner.scan(archive, contents, { deadline, timeline: 1 });
  expect(archived.directories.get('0000000100000001')).toEqual([[0, 255, 1_798_624_800_000, 1_798_625_055_000]]);
});

test('the record of an unfinished recovery, for setup and for the health checks', async () => {
  const content = files['recovery.json'];
  const host = { facts: { files: new Map([['/etc/kornak/recovery.json', { content }]]) } } as unknown as ObservedHost;
  expect(recordOn([host])).toMatchObject(JSON.parse(content));
  const member = { configPaths: [join(dir, 'kornak.yml')] } as unknown as LocalMember;
  expect(await fencedHosts(member)).toMatchObject([{ name: 'pg1' }]);
});

test("a host's endpoints with the health port", async () => {
  expect(await readEndpoints('shop', join(dir, 'endpoints.json'))).toMatchObject(JSON.parse(files['endpoints.json']));
});
