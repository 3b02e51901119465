// Reads what a repository contains.
import type { HistoryEntry } from '../../../core/model/cluster.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { historyFileName, historyFromText } from '../../../postgres/wal/history-file.ts';
import type { Deadline } from '../../../system/deadline.ts';
import type { Catalog } from '../coverage.ts';
import { archivedFromJson, type Backup, infoFromJson, type StanzaInfo } from './info.ts';
import type { Repository } from './repository.ts';
import { runPgBackRest } from './run.ts';

/** pgBackRest would retry an unreachable service for minutes. */
export const IMPATIENT = '--io-timeout=5';

/** Throws KornakError if the stanza is missing or unreadable. */
export async function readInfo(repository: Repository, deadline: Deadline): Promise<StanzaInfo> {
  // It reads two small files, and repeats each attempt several times.
  const args = ['--output=json', '--io-timeout=3'];
  return infoFromJson(await runPgBackRest(repository, { command: 'info', args, deadline }), repository);
}

/** One backup with its tablespaces. */
export async function readBackup(repository: Repository, label: string, deadline: Deadline): Promise<Backup> {
  const args = ['--output=json', IMPATIENT, `--set=${label}`];
  const text = await runPgBackRest(repository, { command: 'info', args, deadline });
  // pgBackRest reports a lost manifest like a missing stanza, so the stanza is read again to tell them apart.
  if (text.includes('"db":[]')) {
    await readInfo(repository, deadline);
    throw new KornakError(BACKUP_ERRORS.corrupt({ detail: `the manifest of backup ${label} cannot be read` }));
  }
  const info = infoFromJson(text, repository);
  const [backup] = [info, ...(info.earlier ?? [])].flatMap(({ backups }) => backups);
  if (backup === undefined) throw new KornakError(BACKUP_ERRORS.unknownBackup({ label }));
  return backup;
}

/** Reads the backups, lists the archive, and reads the history of `timeline`, by default the newest in the archive. */
export async function readCatalog(
  repository: Repository,
  deadline: Deadline,
  timeline?: number,
  chooseDatabase = (newest: StanzaInfo): StanzaInfo => newest,
): Promise<Catalog> {
  // In this order, so that the list has the WAL of every backup.
  const info = chooseDatabase(await readInfo(repository, deadline));
  const path = `archive/${repository.stanza}/${info.archiveId}`;
  const args = ['--recurse', '--output=json', IMPATIENT, path];
  const [files, dirs] = await Promise.all([
    runPgBackRest(repository, { command: 'repo-ls', args, deadline }),
    runPgBackRest(repository, { command: 'repo-ls', args: [`backup/${repository.stanza}`], deadline }),
  ]);
  const archived = archivedFromJson(files);
  const target = timeline ?? newestTimeline(archived);
  const name = historyFileName(target);
  const history: readonly HistoryEntry[] = archived.has(name)
    ? historyFromText(await runPgBackRest(repository, { command: 'repo-get', args: [`${path}/${name}`], deadline }))
    : [];
  const deleted = info.backups.map(({ label }) => label).filter((label) => !dirs.split('\n').includes(label));
  return { ...info, archived, deleted, timeline: target, history };
}

/** A history file without segments may be a placeholder, or the trace of a promotion that never took writes. */
function newestTimeline(archived: Catalog['archived']): number {
  let newest = 1;
  for (const name of archived.keys())
    if (!name.endsWith('.history')) newest = Math.max(newest, Number.parseInt(name.slice(0, 8), 16));
  return newest;
}
