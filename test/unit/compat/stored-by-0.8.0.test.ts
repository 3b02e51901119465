// The stored formats that release 0.8.0 added, or whose readers changed after it. The long tier resumes its imports and windows.
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { ARCHIVE_NOTES } from '../../../src/config/features/backup-commands.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import { decodeLast, encodeLast } from '../../../src/core/layout/own-keys.ts';
import { decodeSlotRecord, encodeSlotRecord } from '../../../src/core/layout/slots-key.ts';
import { LedgerFile } from '../../../src/features/alerts/ledger/ledger-file.ts';
import { type Ledger, mergeLedgers } from '../../../src/features/alerts/ledger/ledger.ts';
import { queueOf, withQueued } from '../../../src/features/alerts/ledger/queue.ts';
import { type Change, withChange } from '../../../src/features/alerts/ledger/transitions.ts';
import { changeState, damagedIn, recordAt, stamped, stateOf } from '../../../src/features/backup/records.ts';
import { isAlertName } from '../../../src/features/health/catalog.ts';
import { readWindowState } from '../../../src/features/health/facts/window.ts';
import { HISTORY_API } from '../../../src/features/history/api.ts';
import { loadReport } from '../../../src/features/history/report/load-report.ts';
import { memberLoad } from '../../../src/features/history/report/member-load.ts';
import { Directory } from '../../../src/features/history/store/directory.ts';
import { HistoryStore } from '../../../src/features/history/store/store.ts';
import { type BreakerParts, SharedCrashBreaker } from '../../../src/features/host/crash-breaker.ts';
import { readRecords } from '../../../src/features/import/record.ts';
import { listedTimelines } from '../../../src/postgres/access/wal/archive-notes.ts';
import { recordFor, recordId } from '../../../src/setup/installed/file-record.ts';
import type { LeavingHost } from '../../../src/setup/observe/facts.ts';
import { WINDOW_SETTINGS } from '../../../src/setup/render/window-files.ts';
import { queryUsage, sliceOf } from '../../support/mock-history.ts';
import { decode } from '../setup/fixtures.ts';
import { released } from './released.ts';
import { directoryWith, keysOf } from './stored-places.ts';

interface Stored extends Record<
  'member' | 'last' | 'slots' | 'import' | 'alertNames' | 'spec' | 'recordId' | 'load',
  string
> {
  readonly breaker: Record<string, string>;
  readonly backup: Record<'state' | 'archive', string>;
  readonly files: Record<`${'applied-by' | 'ledger' | 'window' | 'window-state'}.json` | 'cluster.yml', string>;
}

const { files, ...stored } = released('stored', '0.8.0') as Stored;
const WRITTEN_MS = Date.parse('2027-01-01T12:00:00Z');
let dir: string;

beforeEach(async () => {
  dir = await directoryWith(files);
});

async function storedLedger(): Promise<Ledger> {
  const file = new LedgerFile(dir, { log: vi.fn() });
  await file.load();
  return file.ledger;
}

describe('keys in etcd', () => {
  test("a member's successor checks and the end of its WAL, with no claim that it receives WAL or not", () => {
    const { value } = decodeMember(stored.member);
    expect(value.kornak).toMatchObject({
      successorCheck: { id: 41, kind: 'space' },
      passedCheck: 37,
      crashEnd: { lsn: 5000n },
    });
    expect(value.kornak?.receivesWal).toBeUndefined();
    expect(JSON.parse(encodeMember(value))).toEqual(JSON.parse(stored.member));
  });

  test("a leader's final position, which has no checkpoint", () => {
    const { value } = decodeLast(stored.last);
    expect(value).toMatchObject({ lsn: 6000n, final: true, checkpoint: undefined });
    expect(value && encodeLast(value)).toBe(stored.last);
  });

  test("a slot's gap that waits for a member, and one whose size is known", () => {
    const { value } = decodeSlotRecord(stored.slots);
    expect(value?.gaps).toMatchObject([{ awaits: { member: 'pg1', timeline: 2 } }, { lostBytes: 900 }]);
    expect(value && encodeSlotRecord(value)).toBe(stored.slots);
  });

  test('work that has crashed a server stays suspended', () => {
    const breaker = new SharedCrashBreaker({ keys: keysOf(stored.breaker) } as unknown as BreakerParts);
    const table = { oid: 16_400, name: 'public.orders' };
    expect(breaker.isSuspended({ task: 'ANALYZE', database: 'shop', table })).toBe(true);
    expect(breaker.list()).toMatchObject([{ member: 'pg1', at_ms: WRITTEN_MS }]);
  });

  test('the results of backups, verifications and drills survive the next write', async () => {
    const [keys, repository] = [keysOf(stored.backup), '/mnt/backups shop'];
    await changeState(keys, repository, (state) => stamped(state, 'kept_verified', ['20261225-020000F']));
    expect(stateOf(keys, repository)).toEqual(JSON.parse(stored.backup.state));
    expect(damagedIn(stateOf(keys, repository))).toEqual(['20261218-020000F', '20270101-120000F']);
    expect(recordAt(keys, 'archive')?.clone_from).toBe('20261225-020000F');
  });
});

describe('alerts', () => {
  test('the ledger keeps its incidents, silences, members and reminders', async () => {
    expect(await storedLedger()).toEqual(JSON.parse(files['ledger.json']));
  });

  test('every alert is still known, because the ledger drops the incidents of any other', () => {
    expect(stored.alertNames.split(' ').filter((name) => !isAlertName(name))).toEqual([]);
  });

  test('a delivered failover is not sent again when a newer member dates it earlier', async () => {
    const old = await storedLedger();
    const subject = { alert: 'failover', member: '', event: '7/2', eventMs: WRITTEN_MS - 3_000, summary: 'failover' };
    const own = withChange(
      { ...old, incidents: [] },
      { kind: 'fire', subject } as unknown as Change,
      'shop',
      WRITTEN_MS,
    );
    const merged = withQueued(mergeLedgers(own, old), [{ id: 'chat', minSeverity: 'warning' }], WRITTEN_MS);
    expect(merged.incidents).toHaveLength(2);
    expect(queueOf(merged, 'chat', WRITTEN_MS)).toMatchObject([{ incident: { alert: 'member_down' } }]);
  });
});

describe('the load history', () => {
  const steps = { from_ms: WRITTEN_MS, to_ms: WRITTEN_MS + 10_000, step_ms: 10_000 };

  test('its files give the answer that the release gave, and that answer is valid', async () => {
    const answer = JSON.parse(stored.load);
    expect(await memberLoad(new HistoryStore(new Directory(dir)), steps)).toMatchObject(answer);
    expect(HISTORY_API.load.response.parse(answer)).toEqual(answer);
  });

  test('the report names a slower query, and errors of a kind that is no longer counted', () => {
    const { findings, rates } = loadReport([{ name: 'pg1', ...JSON.parse(stored.load) }], steps, 2 * WRITTEN_MS);
    expect(rates).toMatchObject({ transactions_per_s: 60, errors_per_s: 30, pool_waiting: 2 });
    expect(findings.find(({ kind }) => kind === 'slower')?.query).toContain('baskets');
    expect(findings.find(({ kind }) => kind === 'errors')?.summary).toContain('starting');
  });

  test('new slices are appended to its files', async () => {
    const store = new HistoryStore(new Directory(dir));
    store.add(sliceOf(WRITTEN_MS + 120_000, [{ ...queryUsage('1', 7, 900), own_ms: 100 }]));
    await store.coarsen(WRITTEN_MS + 240_000);
    await store.write();
    const both = { from_ms: WRITTEN_MS, to_ms: WRITTEN_MS + 240_000, step_ms: 120_000 };
    const load = await memberLoad(new HistoryStore(new Directory(dir)), both);
    expect(loadReport([{ name: 'pg1', ...load }], both, 2 * WRITTEN_MS).queries).toMatchObject([{ calls: 607 }]);
  });
});

test("a cluster file means the same, and no user inherits an owner's options", () => {
  const [spec, old] = [decode(files['cluster.yml']), JSON.parse(stored.spec)];
  expect(spec).toMatchObject({ ...old, roleOptions: expect.anything() });
  expect(spec.roleOptions).toEqual([
    { name: 'shop', canCreateDb: true, connectionLimit: 150, settings: { statement_timeout: '30s' } },
    { name: 'accounts' },
    { name: 'worker' },
  ]);
});

test('the record of who applied the cluster file keeps its id', () => {
  const [path, content] = ['/etc/kornak/applied-by.json', files['applied-by.json']];
  const facts = { manifest: { files: [path] }, files: new Map([[path, { content }]]) };
  const record = recordFor(files['cluster.yml'], [{ facts } as unknown as LeavingHost]);
  expect([record, record && recordId(record)]).toEqual([JSON.parse(content), stored.recordId]);
});

test("a window's settings, and the state of a node that is rebooting in it", async () => {
  expect(WINDOW_SETTINGS.parse(JSON.parse(files['window.json']))).toEqual(JSON.parse(files['window.json']));
  const path = join(dir, 'var/lib/kornak-setup/window-state.json');
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, files['window-state.json']);
  expect(await readWindowState(dir)).toEqual(JSON.parse(files['window-state.json']));
});

test('the timelines in the archive', async () => {
  expect(await listedTimelines(join(dir, ARCHIVE_NOTES.timelines))).toEqual([2, 10]);
});

test('the record of an unfinished import is not refused', async () => {
  const record = JSON.parse(stored.import);
  expect(await readRecords(() => Promise.resolve([{ record }]))).toEqual([JSON.parse(stored.import)]);
});
