// What the status advises when the repository has no stanza.
import { expect, test } from 'vitest';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { RepositorySetup } from '../../../src/features/backup/member/repository-setup.ts';
import { changeState } from '../../../src/features/backup/records.ts';
import { statusOf } from '../../../src/features/backup/report.ts';
import { ScriptedMember } from './a-member.ts';

test.each([false, true])('it advises --start-over only if backups are missing (had some: %s)', async (hadBackups) => {
  const { setup } = new ScriptedMember();
  await changeState(setup.context.keys, setup.id, { has_backups: hadBackups });
  const problem = BACKUP_ERRORS.noStanza({ repository: '/mnt/backups', stanza: 'shop' });
  const [shown] = statusOf([{ setup, watcher: { problem } }, { setup: { isConfigured: false } }]).problems;
  expect(shown).toMatchObject({ code: problem.code });
  expect(shown?.hint?.includes('--start-over')).toBe(hadBackups);
});

test.each([
  [false, 'the primary creates it'],
  [true, '"kornakctl backup create --repo second --start-over"'],
])('it does the same for the second repository (had some: %s)', async (hadBackups, advice) => {
  const first = new ScriptedMember({ second: { repository: { path: '/second' } } }).setup;
  const setup = new RepositorySetup(first.feature, first.member, 'second');
  await changeState(setup.context.keys, setup.id, { has_backups: hadBackups });
  const problem = BACKUP_ERRORS.noStanza({ repository: '/second', stanza: 'shop' });
  const { problems, second } = statusOf([
    { setup: first, watcher: {} },
    { setup, watcher: { problem } },
  ]);
  for (const shown of [problems, second?.problems])
    expect(shown?.find(({ code }) => code === problem.code)?.hint).toContain(advice);
});
