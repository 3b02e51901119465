// A repository that does not answer can be slow (KN0136) for one member, and unreachable (KN0120) for another.
import { expect, test } from 'vitest';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { isDue, pendingChanges } from '../../../src/features/alerts/ledger/transitions.ts';
import { emptyStatus } from '../../../src/features/backup/report.ts';
import { keyOf } from '../../../src/features/health/verdict.ts';
import { healthyView, ledger, verdictFor } from '../../support/alert-builders.ts';

const failure = { repository: '/backups', detail: 'timeout' };
const PROBLEMS = {
  nothing: null,
  KN0107: BACKUP_ERRORS.restartPending({ member: 'a', scope: 'shop' }),
  KN0120: BACKUP_ERRORS.repositoryUnreachable(failure),
  KN0136: BACKUP_ERRORS.repositorySlow(failure),
};

test.each([
  ['KN0120', 'KN0120', false],
  ['KN0120', 'KN0136', false],
  ['KN0136', 'KN0120', false],
  ['KN0136', 'KN0136', false],
  ['nothing', 'KN0120', true],
  ['nothing', 'KN0136', true],
  ['KN0107', 'KN0120', true],
  ['KN0107', 'KN0136', true],
] as const)('the primary reports %s and a replica %s: member_cannot_archive is %s', (ofPrimary, ofReplica, fires) => {
  const members = [
    { name: 'a', problem: PROBLEMS[ofPrimary] },
    { name: 'b', problem: PROBLEMS[ofReplica] },
  ];
  const { findings } = verdictFor({
    view: healthyView(),
    backup: { ...emptyStatus('a'), members },
    backupsOnForMs: 1e6,
  });
  expect(findings.map(keyOf).includes('member_cannot_archive/b')).toBe(fires);
});

test.each([
  ['has just started', BACKUP_ERRORS.memberCannotArchive({ member: 'b' }), 120],
  ['has yet to read the upgraded stanza', BACKUP_ERRORS.otherCluster({ ...failure, stanza: 'shop' }), 120],
  ['has yet to read the new stanza', BACKUP_ERRORS.noStanza({ ...failure, stanza: 'shop' }), 120],
  ['cannot reach the repository', PROBLEMS.KN0120, 15],
])('member_cannot_archive waits for a replica that %s', (_, problem, seconds) => {
  const members = [
    { name: 'a', problem: null },
    { name: 'b', problem },
  ];
  const verdict = verdictFor({ view: healthyView(), backup: { ...emptyStatus('a'), members }, backupsOnForMs: 1e6 });
  const change = pendingChanges(ledger(), verdict, [], 0).find(
    ({ subject }) => keyOf(subject) === 'member_cannot_archive/b',
  );
  const isDueAt = (s) => isDue(change, { delayMs: 15_000, noPrimaryDelayMs: 5_000 }, s * 1_000);
  expect([isDueAt(seconds - 1), isDueAt(seconds)]).toEqual([false, true]);
});
