// Ends an extraction from storage that hangs. Progress is measured in bytes, because one large file can take hours.
import { durationText } from '../../../core/model/units.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import type { Clock } from '../../../ports/clock.ts';
import { writersOf } from '../../../postgres/jobs/context/copy-programs.ts';
import { bytesTransferred } from '../../../system/process-table.ts';
import { Refusal } from '../../../system/refusal.ts';

const STALL_MS = 600_000;
/** More than idle programs exchange to keep their connections alive. */
const PROGRESS_BYTES = 256 * 1024;
const LOOK_MS = 30_000;

/** Aborts the signal that `work` gets once the programs that fill `dir` stop reading and writing, and then throws Refusal. */
export async function withStallWatch<T>(
  clock: Clock,
  dir: string,
  work: (stalled: AbortSignal) => Promise<T>,
): Promise<T> {
  const stalled = new AbortController();
  let last = { bytes: 0, atMs: clock.bootMs() };
  const look = (): void => {
    const bytes = writersOf(dir).reduce((sum, { pid }) => sum + (bytesTransferred(pid) ?? 0), 0);
    // Zero means that no program is running, or that the kernel does not report its traffic.
    if (bytes === 0 || Math.abs(bytes - last.bytes) >= PROGRESS_BYTES) last = { bytes, atMs: clock.bootMs() };
    if (clock.bootMs() - last.atMs < STALL_MS) cancel = clock.after(LOOK_MS, look);
    else stalled.abort(new Refusal(RESTORE_ERRORS.extractionStalled({ dir, duration: durationText(STALL_MS) })));
  };
  let cancel = clock.after(LOOK_MS, look);
  try {
    return await work(stalled.signal);
  } catch (error) {
    stalled.signal.throwIfAborted();
    throw error;
  } finally {
    cancel();
  }
}
