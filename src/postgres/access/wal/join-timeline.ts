// Prepares a stopped standby to leave its timeline where another server did, even if the archive has nothing of the new timeline.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { HistoryEntry } from '../../../core/model/cluster.ts';
import { lsnToText } from '../../../core/model/lsn.ts';
import { exists, replaceFile } from '../../../system/write-file.ts';
import type { PostgresOptions } from '../base/options.ts';
import { historyFileName } from '../formats/history-file.ts';
import { putPlaceholders } from './placeholders.ts';
import { segmentName } from '../formats/wal-segments.ts';

/**
 * Writes the two files that a promotion at `fork` writes: the history, and the first segment up to the fork. Without that segment,
 * recovery would read the old timeline's instead, and replay past the fork. It can be repeated after a crash.
 */
export async function joinTimeline(
  options: Pick<PostgresOptions, 'dataDir' | 'runAs'>,
  timeline: number,
  fork: HistoryEntry,
  segmentBytes: bigint,
): Promise<void> {
  const inWal = (name: string): string => join(options.dataDir, 'pg_wal', name);
  const segmentOn = (each: number): string => inWal(segmentName(each, fork.lsn, segmentBytes));
  const target = (path: string) => ({ path, mode: 0o600, owner: options.runAs });
  const earlier = fork.timeline === 1 ? '' : `${await readFile(inWal(historyFileName(fork.timeline)), 'utf8')}\n`;
  const offset = Number(fork.lsn % segmentBytes);
  const segment = offset === 0 ? Buffer.alloc(Number(segmentBytes)) : await readFile(segmentOn(fork.timeline));
  await putPlaceholders(options, fork.timeline, timeline);
  const row = `${fork.timeline}\t${lsnToText(fork.lsn)}\t${fork.reason}\n`;
  await replaceFile(target(inWal(historyFileName(timeline))), earlier + row);
  if (!(await exists(segmentOn(timeline)))) await replaceFile(target(segmentOn(timeline)), segment.fill(0, offset));
}
