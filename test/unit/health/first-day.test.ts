// The findings and advice for a new cluster, and for a member that has just started.
import { describe, expect, test } from 'vitest';
import { load } from '../../../src/config/load.ts';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { emptyStatus } from '../../../src/features/backup/report.ts';
import { collectMemberFacts } from '../../../src/features/health/facts/collect.ts';
import { CONDITIONS } from '../../../src/features/health/catalog.ts';
import { verdictOf } from '../../../src/features/health/verdict.ts';
import { CAUSES, snapshotAfter } from '../../support/health-cases.ts';
import { FakeClock } from '../../support/runtime-ports.ts';

const ENVIRONMENT = {
  KORNAK_SCOPE: 'shop',
  KORNAK_NAME: 'a',
  KORNAK_ETCD3_HOSTS: '127.0.0.1:1',
  KORNAK_RESTAPI_LISTEN: '127.0.0.1:2',
  KORNAK_POSTGRESQL_LISTEN: '127.0.0.1:3',
  KORNAK_POSTGRESQL_DATA_DIR: '/nonexistent/data',
  KORNAK_REPLICATION_USERNAME: 'replicator',
};

const adviceOf = (alert, change) => JSON.stringify(CONDITIONS[alert].detect(snapshotAfter(change)));

test("the advice for a second repository's first backup names that repository", () => {
  const empty = { ...emptyStatus('a'), configured: true, problems: [BACKUP_ERRORS.noBackup()] };
  const advice = adviceOf('backup_problem', { backup: { second: empty } });
  expect(advice).toContain('backup create --repo second');
  expect(advice).not.toMatch(/backup create(?! (\w+ )?--repo second)/);
  expect(adviceOf('backup_problem', { backup: empty })).not.toContain('--repo');
});

test('an archiver that fails is traced to the repository if Kornak takes the backups', () => {
  expect(adviceOf('archiving_failing', CAUSES.archiving_failing)).toContain('kornakctl backup status');
  expect(adviceOf('archiving_failing', { ...CAUSES.archiving_failing, more: { backup: 'off' } })).not.toContain(
    'kornakctl backup status',
  );
});

test.each([
  [2 ** 40, true],
  [2 ** 26, false],
  [undefined, false],
])('the advice to lower max_wal_size lowers a min_wal_size of %s only if it would be larger', (min, isLowered) => {
  const wal = { ...CAUSES.wal_exceeds_disk.c.postgres.wal, min_bytes: min };
  const advice = adviceOf('wal_exceeds_disk', { c: { postgres: { wal } } });
  expect(advice).toMatch(/--pg max_wal_size=\d+MB/);
  expect(/--pg min_wal_size=\d+MB/.test(advice)).toBe(isLowered);
});

describe('a reading that found no socket, judged once the member is running', () => {
  async function findingsAfter(before, after) {
    const { config } = await load([], ENVIRONMENT);
    let state = before;
    const member = {
      config: () => config,
      configPaths: [],
      dataDir: config.postgresql.dataDir,
      stateDir: config.kornak.stateDir,
      breaker: { list: () => [] },
      status: () => state && { state },
      sql() {
        state = after;
        return Promise.reject(new Error('connect ENOENT /run/postgresql/.s.PGSQL.5432'));
      },
    };
    const facts = await collectMemberFacts(member, new FakeClock());
    return verdictOf(snapshotAfter({ a: { more: { facts } } }), ['monitoring_refused']).findings;
  }

  test.each([
    [undefined, undefined],
    ['stopped', 'starting'],
    ['starting', 'running'],
    ['running', 'stopping'],
  ])('is no refusal if the state went from %s to %s', async (before, after) => {
    expect(await findingsAfter(before, after)).toEqual([]);
  });

  test.each(['running', 'unknown'])('is a refusal if the state was %s throughout', async (state) => {
    expect(await findingsAfter(state, state)).toHaveLength(1);
  });
});
