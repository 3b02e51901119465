// Carries the backup repositories through an upgrade.
import { hasRepository, hasSecond, type RepositoryName } from '../../config/features/backup.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { UPGRADE_ERRORS } from '../../errors/features/upgrade.ts';
import { deadlineIn, poll } from '../../system/deadline.ts';
import { BACKUP_API } from '../backup/api.ts';
import { logFailure } from '../host/problem-of.ts';
import { settingsFor } from '../repository/settings.ts';
import type { BackupListing } from '../repository/status.ts';
import type { Site } from './journal.ts';
import { callOn } from './peers.ts';
import type { UpgradePlan } from './protocol.ts';

const RETRY_MS = 1_000;
const WAIT_MS = 60_000;

function isBackedUp({ context }: Site): boolean {
  return hasRepository(settingsFor(context.sources()));
}

function isPaired({ context }: Site): boolean {
  return hasSecond(settingsFor(context.sources()));
}

function list(site: Site, repo: RepositoryName): Promise<BackupListing> {
  return callOn(site, site.context.name, { ...BACKUP_API.list, params: { repo } });
}

function isUsable({ backups }: BackupListing): boolean {
  return backups.some(({ state }) => state === 'ok');
}

/** After the upgrade, a repository can no longer receive the old version's WAL or a backup of it. */
export async function checkRepositories(site: Site): Promise<Pick<UpgradePlan, 'problems' | 'warnings'>> {
  if (!isPaired(site)) return { problems: [], warnings: [] };
  const status = await callOn(site, site.context.name, BACKUP_API.status);
  const second = await list(site, 'second').catch(reasonOf);
  const reasons = [status, status.second].flatMap((each) =>
    each?.suspension === undefined ? [] : [`${each.location} has had no full backup since it was suspended`],
  );
  if (typeof second === 'string') reasons.push(`the second repository cannot be read: ${second}`);
  const remedy = 'repair that repository, or remove it from kornak.backup; see "kornakctl backup status"';
  return {
    problems: reasons.map((reason) => UPGRADE_ERRORS.notReady({ reason, remedy })),
    warnings:
      typeof second === 'string' || isUsable(second)
        ? []
        : ['The second repository has no usable backup. First run "kornakctl backup create --repo second".'],
  };
}

/** Exempts the backups from before the upgrade from the retention, or with `false` ends that. */
export async function keepOldBackups(site: Site, keep: boolean): Promise<void> {
  if (isBackedUp(site)) await callOn(site, site.context.name, { ...BACKUP_API.keepForUpgrade, body: { keep } });
}

/** For a rollback or an undo, which a failure here must not prevent. */
export function tryKeepingOldBackups(site: Site, keep: boolean): Promise<void> {
  return keepOldBackups(site, keep).catch((error: unknown) => logFailure(site.context.log, 'upgrade', error));
}

/** Reading a repository makes the backup feature run `stanza-upgrade`, once it sees this member as the archiving primary. */
async function upgradeStanza(site: Site, repo: RepositoryName): Promise<BackupListing> {
  const deadline = deadlineIn(site.context.clock, WAIT_MS, site.signal);
  return (await poll(() => list(site, repo).catch(() => undefined), RETRY_MS, deadline)) ?? list(site, repo);
}

/** One backup runs at a time, so the backup scheduler takes this one. */
function secondNotes(site: Site): Promise<readonly string[]> {
  return upgradeStanza(site, 'second').then(
    (listing) => (isUsable(listing) ? [] : ['A full backup to the second repository follows automatically.']),
    (error: unknown) => [`Repair the second repository, which receives no WAL: ${reasonOf(error)}`],
  );
}

/** After a change of the major version, in either direction. Returns notes for the operator. */
export async function startBackup(site: Site): Promise<readonly string[]> {
  const { context } = site;
  if (!isBackedUp(site)) return [];
  const [first, notes] = await Promise.all([upgradeStanza(site, 'first'), isPaired(site) ? secondNotes(site) : []]);
  // The backup scheduler may have been quicker.
  if (isUsable(first)) return notes;
  const running = context.operations.list().find(({ kind, state }) => kind === 'backup' && state === 'running');
  const { id } = running ?? (await callOn(site, context.name, { ...BACKUP_API.create, body: { type: 'full' } }));
  return [
    `A full backup has started as operation ${id}. New commits can be restored only once it has finished.`,
    ...notes,
  ];
}
