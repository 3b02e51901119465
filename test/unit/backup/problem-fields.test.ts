// A backup problem says in fields what it is about, so that nothing has to read its message.
import { expect, test } from 'vitest';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { emptyStatus } from '../../../src/features/backup/report.ts';
import { diagnose } from '../../../src/features/monitor/doctor/diagnose.ts';
import { withSecondHint } from '../../../src/features/repository/second-texts.ts';
import { snapshotAfter } from '../../support/health-cases.ts';

const NOT_KEPT = BACKUP_ERRORS.notKept({ label: 'F', name: 'audit', detail: 'see "kornakctl backup keep"' });

test('the hint for the second repository comes from the catalog, also after the problem was stored', () => {
  expect(NOT_KEPT.hint).toBe('run "kornakctl backup keep --label F --name audit"');
  expect(withSecondHint(withSecondHint(JSON.parse(JSON.stringify(NOT_KEPT))))).toEqual({
    ...NOT_KEPT,
    hint: 'run "kornakctl backup keep --repo second --label F --name audit"',
  });
  const { code, message, hint } = NOT_KEPT;
  expect(withSecondHint({ code, message, hint }).hint).toContain('keep --repo second --label LABEL --name NAME');
  expect(withSecondHint(BACKUP_ERRORS.repositoryFull({ repository: '/b', detail: '' })).hint).toContain(
    'kornak.backup.second.retention',
  );
});

test.each([
  ['names the run', { run: 'drill' }],
  ['has the previous release', {}],
])('a failed drill of the second repository is one finding if the leader %s', (_, fields) => {
  const problem = BACKUP_ERRORS.recoveryFailed({ detail: 'a page is invalid' });
  const drill = { ok: false, member: 'a', started_at: '', finished_at: '', duration_ms: 0, problem };
  const problems = [{ ...problem, ...fields, message: 'in other words' }];
  const second = { ...emptyStatus('a'), configured: true, problems, last_drill: drill };
  expect(diagnose(snapshotAfter({ backup: { problems, second } })).findings).toMatchObject([
    {
      condition: 'drill_failed',
      fix: expect.stringContaining('"kornakctl backup verify shop --repo second"'),
      commands: ['kornakctl backup verify shop --repo second', 'kornakctl backup status shop'],
    },
  ]);
});

test('doctor keeps the advice that the leader gives for the second repository', () => {
  const { code, message } = NOT_KEPT;
  // The previous release sends no label and no name.
  const problems = [{ code, message, hint: withSecondHint(NOT_KEPT).hint }];
  const second = { ...emptyStatus('a'), configured: true, problems };
  expect(diagnose(snapshotAfter({ backup: { problems, second } })).findings).toMatchObject([
    { fix: expect.stringContaining('"kornakctl backup keep shop --repo second --label F --name audit"') },
  ]);
});
