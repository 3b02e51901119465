// Carries the backup repositories through an upgrade.
import { hasRepository, hasSecond, type RepositoryName } from '../../config/features/backup.ts';
import { failed, succeeded } from '../../core/basics/result.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { UPGRADE_ERRORS } from '../../errors/features/upgrade.ts';
import { deadlineIn, poll } from '../../system/deadline.ts';
import { BACKUP_API } from '../backup/api.ts';
import { logFailure } from '../host/problem-of.ts';
import { settingsFor } from '../repository/settings.ts';
import type { BackupListing } from '../repository/status.ts';
import type { UpgradingMember } from './journal.ts';
import { callOn } from './peers.ts';
import type { UpgradePlan } from './protocol.ts';

const RETRY_MS = 1_000;
const WAIT_MS = 60_000;

function isBackedUp({ context }: UpgradingMember): boolean {
  return hasRepository(settingsFor(context.sources()));
}

function isPaired({ context }: UpgradingMember): boolean {
  return hasSecond(settingsFor(context.sources()));
}

function list(local: UpgradingMember, repo: RepositoryName): Promise<BackupListing> {
  return callOn(local, local.context.name, { ...BACKUP_API.list, params: { repo } });
}

function isUsable({ backups }: BackupListing): boolean {
  return backups.some(({ state }) => state === 'ok');
}

/** After the upgrade, a repository can no longer receive the old version's WAL or a backup of it. */
export async function checkRepositories(local: UpgradingMember): Promise<Pick<UpgradePlan, 'problems' | 'warnings'>> {
  if (!isPaired(local)) return { problems: [], warnings: [] };
  const status = await callOn(local, local.context.name, BACKUP_API.status);
  const second = await list(local, 'second').then(succeeded, (error: unknown) => failed(reasonOf(error)));
  const reasons = [status, status.second].flatMap((each) =>
    each?.suspension === undefined ? [] : [`${each.location} has had no full backup since it was suspended`],
  );
  if (second.kind === 'failed') reasons.push(`the second repository cannot be read: ${second.why}`);
  const remedy = 'repair that repository, or remove it from kornak.backup; see "kornakctl backup status"';
  return {
    problems: reasons.map((reason) => UPGRADE_ERRORS.notReady({ reason, remedy })),
    warnings:
      second.kind === 'failed' || isUsable(second.value)
        ? []
        : ['The second repository has no usable backup. First run "kornakctl backup create --repo second".'],
  };
}

/** Exempts the backups from before the upgrade from the retention, or with `false` ends that. */
export async function keepOldBackups(local: UpgradingMember, keep: boolean): Promise<void> {
  if (isBackedUp(local)) await callOn(local, local.context.name, { ...BACKUP_API.keepForUpgrade, body: { keep } });
}

/** For a rollback or an undo, which a failure here must not prevent. */
export function tryKeepingOldBackups(local: UpgradingMember, keep: boolean): Promise<void> {
  return keepOldBackups(local, keep).catch((error: unknown) => logFailure(local.context.log, 'upgrade', error));
}

/** Reading a repository makes the backup feature run `stanza-upgrade`, once it sees this member as the archiving primary. */
async function upgradeStanza(local: UpgradingMember, repo: RepositoryName): Promise<BackupListing> {
  const deadline = deadlineIn(local.context.clock, WAIT_MS, local.signal);
  return (await poll(() => list(local, repo).catch(() => undefined), RETRY_MS, deadline)) ?? list(local, repo);
}

/** One backup runs at a time, so the backup scheduler takes this one. */
function secondNotes(local: UpgradingMember): Promise<readonly string[]> {
  return upgradeStanza(local, 'second').then(
    (listing) => (isUsable(listing) ? [] : ['A full backup to the second repository follows automatically.']),
    (error: unknown) => [`Repair the second repository, which receives no WAL: ${reasonOf(error)}`],
  );
}

/** After a change of the major version, in either direction. Returns notes for the operator. */
export async function startBackup(local: UpgradingMember): Promise<readonly string[]> {
  const { context } = local;
  if (!isBackedUp(local)) return [];
  const [first, notes] = await Promise.all([upgradeStanza(local, 'first'), isPaired(local) ? secondNotes(local) : []]);
  // The backup scheduler may have been quicker.
  if (isUsable(first)) return notes;
  const running = context.operations.list().find(({ kind, state }) => kind === 'backup' && state === 'running');
  const { id } = running ?? (await callOn(local, context.name, { ...BACKUP_API.create, body: { type: 'full' } }));
  return [
    `A full backup has started as operation ${id}. New commits can be restored only once it has finished.`,
    ...notes,
  ];
}
