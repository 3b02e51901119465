// Lists a WAL archive one directory at a time. Listing all of it can take thousands of requests.
import type { HistoryEntry } from '../../../core/model/cluster.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { historyFileName, historyFromText } from '../../../postgres/access/formats/history-file.ts';
import { allEnded } from '../../../system/all-ended.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { timelineOf } from '../archive-index.ts';
import { query } from './catalog.ts';
import { type ArchiveEntries, entriesFromJson, type StanzaInfo } from './info.ts';
import type { Repository } from './repository.ts';

/** The archive of one database in a stanza. */
export interface Archive {
  /** The segments in a directory. For '', the directories and the history files. Rejects with ListingFailure. */
  list(directory: string, deadline: Deadline): Promise<ArchiveEntries>;
  history(timeline: number, deadline: Deadline): Promise<readonly HistoryEntry[]>;
}

/** The stanza could be read, but a part of its archive could not be listed. */
export class ListingFailure extends KornakError {}

const LISTINGS_AT_ONCE = 4;

export function archiveOf(repository: Repository, { archiveId }: Pick<StanzaInfo, 'archiveId'>): Archive {
  const root = `archive/${repository.stanza}/${archiveId}`;
  return {
    async list(directory, deadline) {
      const args = ['--output=json', directory === '' ? root : `${root}/${directory}`];
      try {
        return entriesFromJson(await query(repository, { command: 'repo-ls', args, deadline }));
      } catch (error) {
        if (deadline.signal.aborted) throw error;
        // pgBackRest exits with 0 if it could not write all of its output.
        const truncated = BACKUP_ERRORS.failed({ command: 'repo-ls', detail: 'its output is incomplete' });
        throw new ListingFailure(error instanceof KornakError ? error.problem : truncated, { cause: error });
      }
    },
    async history(timeline, deadline) {
      const args = [`${root}/${historyFileName(timeline)}`];
      return historyFromText(await query(repository, { command: 'repo-get', args, deadline }));
    },
  };
}

/** Calls `list` for a few directories at a time, in order. Starts no more after a failure, or once `isEnough`. */
export async function listEach(
  directories: readonly string[],
  list: (directory: string) => Promise<unknown>,
  isEnough = (): boolean => false,
): Promise<void> {
  const queue = new Set(directories);
  const work = async (): Promise<void> => {
    try {
      for (const directory of queue) {
        if (isEnough()) return;
        queue.delete(directory);
        await list(directory);
      }
    } finally {
      queue.clear();
    }
  };
  await allEnded(Array.from({ length: LISTINGS_AT_ONCE }, work));
}

/** A history file without segments may be a placeholder, or the trace of a promotion that never took writes. */
export async function newestTimelineIn(
  directories: readonly string[],
  hasSegments: (directory: string) => Promise<boolean>,
): Promise<number> {
  for (const directory of directories.toReversed()) if (await hasSegments(directory)) return timelineOf(directory);
  return 1;
}
