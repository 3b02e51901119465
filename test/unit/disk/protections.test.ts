import { expect, test } from 'vitest';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { unsetLimits } from '../../../src/features/admin/tune/limits.ts';
import { isClusterHealthy } from '../../../src/client/members/roles.ts';
import { nextReserveBytes, type ReserveSituation } from '../../../src/features/disk/reserve-plan.ts';
import { type ConditionName, CONDITIONS } from '../../../src/features/health/catalog.ts';
import type { ArchiverFacts, SpaceUser } from '../../../src/features/health/facts/member-facts.ts';
import { configPatch, initialConfig, parametersIn } from '../../../src/setup/render/dynamic-config.ts';
import { healthyView } from '../../support/alert-builders.ts';
import { CAUSES, type Change, snapshotAfter } from '../../support/health-cases.ts';
import { bareHosts, blueprintOf, planFor, running, specOf } from '../setup/fixtures.ts';

const MB = 2 ** 20;
const GB = 2 ** 30;
const volume = (totalGb: number, freeGb: number) => ({ volume: { totalBytes: totalGb * GB, freeBytes: freeGb * GB } });
const holding = (megabytes: number) => ({ file: { bytes: megabytes * MB, changedAtMs: 0 } });

test.for<[string, Partial<ReserveSituation>, number | undefined]>([
  ['is created, even while a member is down', { isSettled: false }, 1216],
  ['is limited on a large disk', volume(4000, 2000), 8192],
  ['is limited on a small disk', { ...volume(5, 4), setting: 9 * GB }, 1024],
  ['follows max_wal_size, up to 5%', { maxWalBytes: 8 * GB }, 5120],
  ['is small for etcd', { use: 'etcd' }, 192],
  ['does not fill a disk', volume(100, 11), undefined],
  ['stays on a full disk', { ...holding(1216), ...volume(100, 0) }, undefined],
  ['stays in a pool that others fill', { ...holding(1216), ...volume(50, 0) }, undefined],
  ['stays released while a member is down', { ...holding(0), isSettled: false }, undefined],
  ['stays released for a minute', { ...holding(0), nowMs: 30_000 }, undefined],
  ['stays released until there is room', { ...holding(0), ...volume(100, 2) }, undefined],
  ['returns', holding(0), 1216],
  ['is deleted when it is turned off', { ...holding(1216), setting: 0 }, 0],
])('a reserve %s', ([, given, megabytes]) => {
  const usual = {
    setting: 'auto',
    maxWalBytes: GB,
    use: 'postgres',
    file: undefined,
    isSettled: true,
    nowMs: 1e6,
  } as const;
  expect(nextReserveBytes({ ...usual, ...volume(100, 50), ...given })).toBe(megabytes && megabytes * MB);
});

test('a reserve waits for a member whose key has expired', () => {
  const view = healthyView();
  expect(isClusterHealthy(view)).toBe(true);
  expect(isClusterHealthy({ ...view, status: { ...view.status, retainSlots: ['gone'] } })).toBe(false);
});

const fileWith = (text = '') => blueprintOf(specOf([1, 2, 3], text));

test('only a new cluster gets the limits, and its file can reverse them', () => {
  const hardware = { memoryBytes: 8 * GB, cores: 2, storage: 'ssd', walDiskBytes: 200 * GB } as const;
  const config = initialConfig({ ...fileWith(), hardware });
  expect([parametersIn(config)['temp_file_limit'], unsetLimits(config)]).toEqual(['20GB', []]);
  expect(config).toMatchObject({ kornak: { disk: { drop_unarchived_wal: true } } });
  expect(JSON.stringify(configPatch({}, { ...fileWith(), hardware }))).not.toMatch(/disk|limit/);
  expect(configPatch(config, fileWith('disk: {drop_unarchived_wal: false}'))).toEqual({
    kornak: { disk: { drop_unarchived_wal: false } },
  });
  expect(() => fileWith('disk: {reserve: 10}')).toThrow('disk.reserve');
});

test('the first plan states that WAL may be dropped', () => {
  const backup = 'backup: {repository: {path: /mnt/backups}}';
  const isStated = (text: string, observe = bareHosts) =>
    planFor(specOf([1], text), observe(specOf([1], text)))
      .notes.join()
      .includes('drop_unarchived_wal');
  expect(isStated(backup)).toBe(true);
  expect([
    isStated(''),
    isStated(backup, running),
    isStated(`${backup}\ndisk: {drop_unarchived_wal: false}`),
  ]).not.toContain(true);
});

const symptomsOf = (name: ConditionName, change: Change) =>
  CONDITIONS[name].detect(snapshotAfter(change)).flatMap(({ symptoms }) => symptoms);

test('doctor proposes the limits that nobody has chosen', () => {
  const commandFor = (config: object) => symptomsOf('limits_unset', { ...CAUSES.limits_unset, config })[0]?.commands;
  expect(String(commandFor({ kornak: {} }))).toMatch(/--pg temp_file_limit=10GB --set kornak.disk.reserve=auto/);
  const chosen = { kornak: { disk: { reserve: false } }, postgresql: { parameters: { temp_file_limit: -1 } } };
  expect(String(commandFor(chosen))).not.toMatch(/temp_file|reserve/);
});

test('temporary files are named, and nothing else is blamed for them', () => {
  const usage: readonly SpaceUser[] = [{ kind: 'temporary', name: 'temporary files', bytes: 75 * GB, pid: 42 }];
  const disks = [{ path: '/data', uses: ['data', 'wal'], total_bytes: 100 * GB, free_bytes: GB, usage }] as const;
  const change = { a: { ...CAUSES.slot_retention.a, facts: { disks } } };
  const [{ summary, commands } = {}] = symptomsOf('disk_full', change);
  expect(summary).toMatch(/uses 75\S* GB for temporary files, 24\S* GB for smaller tables/);
  expect(commands).toEqual([expect.stringMatching(/sessions cancel .* --pid 42/)]);
  expect(symptomsOf('slot_retention', change)).toHaveLength(1);
  expect([...symptomsOf('slot_filling_disk', change), ...symptomsOf('wal_exceeds_disk', change)]).toEqual([]);
});

test('a slow archiver pages when its backlog is half of the free space', () => {
  const waiting = (gb: number) => ({ a: { postgres: { archiver: { waiting_files: 64 * gb } as ArchiverFacts } } });
  expect([20, 30].map((gb) => symptomsOf('archiving_failing', waiting(gb)).length)).toEqual([0, 1]);
});

test('the alert for failing archiving says that the repository is full', () => {
  const problems = [BACKUP_ERRORS.repositoryFull({ repository: '/backups', detail: 'no room' })];
  const snapshot = snapshotAfter({ ...CAUSES.archiving_failing, backup: { problems } });
  const summaries = CONDITIONS.archiving_failing
    .detect(snapshot)
    .flatMap(({ symptoms }) => symptoms.map(({ summary }) => summary));
  expect(summaries).toEqual([expect.stringContaining('/backups is full')]);
});
