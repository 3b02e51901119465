// Ends a backup whose copying has stopped. pgBackRest's own timeouts miss a worker that loops, or that waits for a disk.
import { durationText } from '../../../core/model/units.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { withDescendants } from '../../../postgres/access/processes/process-activity.ts';
import { type Deadline, poll } from '../../../system/deadline.ts';
import { bytesTransferred, isAlive, type ProcessStat, readProcess, title } from '../../../system/process-table.ts';

const STALL_MS = 3_600_000;
const CHECK_MS = 30_000;

/**
 * Runs `backup` with a deadline that is cancelled once pgBackRest's workers have read and written nothing for an hour. They exist only
 * while it copies. The log cannot tell, because it has one line for a whole file or bundle.
 */
export async function unlessStalled<T>(deadline: Deadline, backup: (watched: Deadline) => Promise<T>): Promise<T> {
  const { clock } = deadline;
  const stop = new AbortController();
  let program: ProcessStat | undefined;
  const onProgram = (pid: number): void => void (program = readProcess(pid));
  const watched = { ...deadline, signal: AbortSignal.any([deadline.signal, stop.signal]), onProgram };
  let last = { counters: '', atMs: clock.bootMs() };
  const check = (): undefined => {
    const counters = workerCounters(program);
    if (counters === '' || counters !== last.counters) last = { counters, atMs: clock.bootMs() };
    if (clock.bootMs() - last.atMs >= STALL_MS)
      stop.abort(new KornakError(BACKUP_ERRORS.stalled({ duration: durationText(STALL_MS) })));
  };
  void poll(check, CHECK_MS, watched);
  try {
    return await backup(watched);
  } catch (error) {
    stop.signal.throwIfAborted();
    throw error;
  } finally {
    stop.abort();
  }
}

/** The bytes that each worker has moved. Empty if there is no worker, or if the kernel does not report them. */
function workerCounters(program: ProcessStat | undefined): string {
  if (program === undefined || !isAlive(program)) return '';
  const workers = withDescendants(program).filter(({ pid }) => title(pid).endsWith(' backup:local'));
  const counters = workers.map(({ pid }) => bytesTransferred(pid));
  return counters.includes(undefined) ? '' : counters.join();
}
