// A condition may stay quiet as "covered" only if another one notifies once the same problem has lasted or done harm.
import { expect, test } from 'vitest';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { CONDITION_NAMES, type ConditionName, CONDITIONS } from '../../../src/features/health/catalog.ts';
import { verdictOf } from '../../../src/features/health/verdict.ts';
import { NO_HISTORY } from '../../support/alert-builders.ts';
import { CAUSES, type Change, holders, slot, snapshotAfter } from '../../support/health-cases.ts';

function backupProblem({ code }: { readonly code: string }, change: Change = {}): Change {
  return {
    ...change,
    backup: { ...change.backup, problems: [{ code, message: 'it failed', hint: 'repair it' } as never] },
  };
}

function withOutdatedStatement({ a }: Change): Change {
  const trends = { minutes: [], cores: 2, ...a?.facts?.trends, has_outdated_statements: true };
  return { a: { ...CAUSES.pooled_statement_outdated.a, facts: { trends } } };
}

const OLD_HORIZON = { kind: 'replication slot', name: 'cdc', age: 2e7, unchanged_seconds: 9_000 } as const;

/** For each covered condition and each alert that covers it: what the problem has become. */
const WORSE: Partial<Record<ConditionName, Readonly<Record<string, Change>>>> = {
  etcd_slow: { etcd_unreachable: { ...CAUSES.etcd_slow, b: { more: { etcdError: 'timeout' } } } },
  etcd_compaction: { etcd_quota: { a: { endpoint: { revision: 1e7, size_bytes: 80 } } } },
  operation_unfinished: { operation_forgotten: CAUSES.operation_forgotten },
  maintenance_mode: { paused_too_long: CAUSES.paused_too_long },
  replay_paused: { replica_lagging: { c: { status: { xlog: { replayed_location: 1, paused: true } } } } },
  cpu_busy: { cpu_exhausted: CAUSES.cpu_exhausted },
  slot_inactive: { slot_retention: slot(3) },
  slot_abandoned: {
    vacuum_held_back: { a: { ...CAUSES.slot_abandoned.a, ...holders({ horizons: [OLD_HORIZON] }) } },
    slot_lost: slot(0, 'lost'),
    slot_gap: { ...slot(0, 'lost', { type: 'logical', name: 'feed' }), ...CAUSES.slot_gap },
  },
  pooled_statement_outdated: {
    requests_failing: withOutdatedStatement(CAUSES.requests_failing),
    always_failing: withOutdatedStatement(CAUSES.always_failing),
  },
  virtual_ip_duplicate: {
    virtual_ip_unreachable: { ...CAUSES.virtual_ip_duplicate, b: { virtualIp: { error: 'ECONNRESET' } } },
  },
  backup_problem: {
    archiving_failing: backupProblem(BACKUP_ERRORS.archivingFails, CAUSES.archiving_failing),
    archiving_off: backupProblem(BACKUP_ERRORS.ownArchiving, CAUSES.archiving_off),
    archive_gap: CAUSES.archive_gap,
    backup_too_old: backupProblem(BACKUP_ERRORS.restartPending, CAUSES.backup_too_old),
    verify_failed: backupProblem(BACKUP_ERRORS.repositoryUnreachable, CAUSES.verify_failed),
  },
};

function found(change: Change, names?: readonly ConditionName[]): readonly string[] {
  const snapshot = { ...snapshotAfter(change), history: { ...NO_HISTORY, ...change.history } };
  return verdictOf(snapshot, names).findings.map(({ alert }) => alert);
}

test.each(CONDITION_NAMES.filter((name) => CONDITIONS[name].quiet === 'covered'))('%s leads to an alert', (name) => {
  const cases = WORSE[name] ?? {};
  expect(Object.keys(cases)).toEqual(CONDITIONS[name].coveredBy);
  for (const [alert, change] of Object.entries(cases)) {
    expect(found(change, [name])).toContain(name);
    expect(found(change)).toContain(alert);
  }
});

test.each([
  'foreignTimeline',
  'neverExpired',
  'offlineBackups',
  'retentionOverdue',
  'notKept',
  'keptLost',
  'keptUntested',
  'marksUnreadable',
] as const)('the backup problem %s has an alert, because backups and archiving go on', (name) => {
  expect(found(backupProblem(BACKUP_ERRORS[name]))).toHaveLength(1);
});
