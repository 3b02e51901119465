import { expect, test } from 'vitest';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { takeOver } from '../../../src/features/backup/cli/operations.ts';
import { aSession, BATMAN, failure } from '../ctl/a-session.ts';

const FLAGS = { cluster: 'batman', dryRun: true, force: true, wait: true } as const;

test('a dry run sends no request, which an agent would carry out', async () => {
  const session = aSession({ clusters: { batman: BATMAN } });
  expect(await takeOver({ ...FLAGS, json: true }, session)).toBe(0);
  expect(JSON.parse(session.terminal.text)).toMatchObject({ ok: true, dry_run: true });
  expect(await takeOver(FLAGS, session)).toBe(0);
  expect(session.calls).toEqual([]);
});

test('a dry run refuses a cluster that has not been promoted', async () => {
  const session = aSession({ clusters: { batman: { ...BATMAN, config: '{"standby_cluster":{"host":"east"}}' } } });
  await expect(takeOver(FLAGS, session)).rejects.toMatchObject(failure(BACKUP_ERRORS.standbyCluster));
});
