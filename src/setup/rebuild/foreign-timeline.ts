// A rebuild follows the newest timeline, and has no leader to ask whether that was the cluster's.
import { timelineOf } from '../../features/repository/archive-index.ts';
import type { Catalog } from '../../features/restore/plan/catalog.ts';
import { utcText } from '../../features/restore/request.ts';
import { segmentStart } from '../../postgres/access/formats/wal-segments.ts';

type Archive = Pick<Catalog, 'segments' | 'segmentBytes' | 'histories' | 'historyTimes' | 'backups'>;

/** Warns if `timeline` has no backup, and an earlier one was still archiving WAL beyond the fork after it had begun. */
export function foreignTimelineNotes(archive: Archive, timeline: number): readonly string[] {
  const fork = archive.histories.get(timeline)?.at(-1);
  if (fork === undefined || archive.backups.some((backup) => backup.timeline === timeline)) return [];
  const beganMs = Math.min(...archive.historyTimes.filter(([each]) => each === timeline).map(([, ms]) => ms));
  const [last] = [...archive.segments]
    .filter(
      ([name, ms]) =>
        ms >= beganMs && timelineOf(name) < timeline && segmentStart(name, archive.segmentBytes) >= fork.lsn,
    )
    .toSorted(([, a], [, b]) => b - a);
  if (last === undefined) return [];
  const [began, until] = [beganMs, last[1]].map((ms) => utcText(new Date(ms).toISOString()));
  return [
    `The rebuild follows timeline ${timeline}, which may belong to a restored copy: it began at ${began}, but timeline ${timelineOf(last[0])} was archived until ${until}. ` +
      `Unless the cluster failed over or was restored then, first move the history file and segments of timeline ${timeline} out of the repository.`,
  ];
}
