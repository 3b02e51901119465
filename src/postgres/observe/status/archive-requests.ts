import { looksForTimelines, type SegmentRequest, segmentRequestOf } from '../../access/processes/startup-process.ts';
import { isSameProcess } from '../../../system/process-table.ts';

/** Enough for one round of attempts, which covers each timeline of the two segments that a record can span. */
const KEPT_REQUESTS = 16;

/** Follows what a standby that accepts connections asks of its `restore_command`. */
export class ArchiveRequests {
  #startupPid: number | undefined;
  #requests: readonly SegmentRequest[] = [];

  /** PostgreSQL looks for newer timelines, or asks for a segment a second time, only after every source of WAL has failed. */
  showEndOfWal(startupPid: number): boolean {
    if (startupPid !== this.#startupPid) this.#requests = [];
    this.#startupPid = startupPid;
    if (looksForTimelines(startupPid)) return true;
    const request = segmentRequestOf(startupPid);
    if (request === undefined) return false;
    const earlier = this.#requests.find(({ segment }) => segment === request.segment);
    if (earlier !== undefined) return !isSameProcess(earlier.process, request.process);
    this.#requests = [...this.#requests, request].slice(-KEPT_REQUESTS);
    return false;
  }
}
