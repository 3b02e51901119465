// Reads two repositories as one: a restore starts from a backup in either, and takes each WAL file from whichever has it.
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Backup, StanzaInfo } from '../../repository/pgbackrest/info.ts';
import type { Catalog, CatalogBackup } from '../plan/catalog.ts';
import { namedBackup, type RestoreRequest, usageError } from '../request.ts';
import type { BackupSource } from './source.ts';
import { isCalled } from '../../repository/marks.ts';

/** Stores the commands as a script, and returns the command that runs it. */
export type Chain = (commands: readonly string[]) => Promise<string>;

/**
 * Tries each `restore_command` in turn. A file counts as absent only if every one says so. It is a script because PostgreSQL 15
 * truncates a command at 1023 bytes.
 */
export function chainScript(commands: readonly string[]): string {
  const words: Readonly<Record<string, string>> = { '%%': '%', '%f': '"$1"', '%p': '$2' };
  const attempts = commands.map(
    (command) =>
      `(${command.replaceAll(/%./g, (each) => words[each] ?? each)})\ncase $? in 0) exit 0 ;; 1) ;; *) code=126 ;; esac`,
  );
  return ['code=1', ...attempts, 'exit $code\n'].join('\n');
}

/** Both must have the same system identifier. */
export function mergeCatalogs(one: Catalog, other: Catalog): Catalog {
  const segments = new Map(one.segments);
  // The earlier time is the closer bound on the segment's commits.
  for (const [name, storedMs] of other.segments) segments.set(name, Math.min(storedMs, segments.get(name) ?? storedMs));
  return {
    ...one,
    successorId: one.successorId ?? other.successorId,
    segmentBytes: (one.backups.length > 0 ? one : other).segmentBytes,
    backups: [...other.backups, ...one.backups].toSorted((a, b) => a.finishedMs - b.finishedMs),
    segments,
    unlisted: new Set([...(one.unlisted ?? []), ...(other.unlisted ?? [])]),
    highestTimeline: Math.max(one.highestTimeline, other.highestTimeline),
    histories: new Map([...other.histories, ...one.histories]),
    historyTimes: [...one.historyTimes, ...other.historyTimes],
  };
}

/** Each repository has its own names, so one name can stand for two moments. */
export function assertOneBackup(databases: readonly StanzaInfo[], name: string | undefined): void {
  const found = databases.flatMap(({ backups }) => backups).filter((backup) => isCalled(backup, name));
  const labels = [...new Set(found.map(({ label }) => label))];
  if (labels.length > 1)
    throw usageError(
      `both repositories have a backup named "${name}" (${labels.join(' and ')}); choose one with --repo`,
    );
}

/** The system identifier to restore. They differ if one repository missed an upgrade, or is another cluster's. */
export function chooseSystem(
  databases: readonly StanzaInfo[],
  clusterId: string | undefined,
  request: Partial<RestoreRequest>,
): string | undefined {
  const { target } = request;
  const ids = [...new Set(databases.map(({ systemId }) => systemId))];
  if (ids.length <= 1) return ids[0];
  const named = databases.find(({ backups }) => backups.some((each) => isCalled(each, namedBackup(request))));
  const own = databases.filter(({ systemId, successorId = systemId }) =>
    [systemId, successorId].includes(clusterId ?? ''),
  );
  const isBefore = ({ finishedAtMs }: Backup): boolean =>
    target?.kind !== 'time' || finishedAtMs <= Date.parse(target.value);
  const newestMs = ({ backups }: StanzaInfo): number => backups.findLast(isBefore)?.finishedAtMs ?? 0;
  const chosen = named ?? own.toSorted((a, b) => newestMs(b) - newestMs(a))[0];
  if (chosen !== undefined) return chosen.systemId;
  throw new Refusal(BACKUP_ERRORS.repositoriesDiffer({ detail: `their system identifiers are ${ids.join(' and ')}` }));
}

async function labeledCatalog(source: BackupSource, timeline: number | undefined): Promise<Catalog> {
  const catalog = await source.catalog(timeline);
  return { ...catalog, backups: catalog.backups.map((backup) => ({ ...backup, source: source.description })) };
}

export function combinedSource(first: BackupSource, second: BackupSource, chain: Chain): BackupSource {
  const holderOf = ({ source }: CatalogBackup): BackupSource => (source === second.description ? second : first);
  let order = [first, second];
  return {
    description: `${first.description} and ${second.description}`,
    isOwnArchive: first.isOwnArchive || second.isOwnArchive,
    notes: [first, second].flatMap(({ notes = [] }) => notes),
    archiveMoves: [first, second].flatMap(({ archiveMoves = [] }) => archiveMoves),
    catalog: async (timeline) =>
      mergeCatalogs(...(await Promise.all([labeledCatalog(first, timeline), labeledCatalog(second, timeline)]))),
    tablespaces: (backup) => holderOf(backup).tablespaces(backup),
    extract(backup, to) {
      // The repository with the backup is the more likely to have the WAL after it.
      order = holderOf(backup) === first ? [first, second] : [second, first];
      return holderOf(backup).extract(backup, to);
    },
    async restoreCommand(dataDir, lastSegment) {
      const commands: string[] = [];
      for (const source of order) commands.push(await source.restoreCommand(dataDir, lastSegment));
      return chain(commands);
    },
  };
}

/** Restores only from `source`. The new timeline must still be one that `other` does not have, because it will be archived there too. */
export function withTimelinesOf(source: BackupSource, other: BackupSource): BackupSource {
  return {
    ...source,
    async catalog(timeline) {
      const [catalog, { highestTimeline }] = await Promise.all([
        source.catalog(timeline),
        other.catalog().catch(() => ({ highestTimeline: 0 })),
      ]);
      return { ...catalog, highestTimeline: Math.max(catalog.highestTimeline, highestTimeline) };
    },
  };
}
