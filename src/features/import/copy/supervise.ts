// Stops long work before it fills any member's disk, or once the source no longer answers.
import { reasonOf } from '../../../core/basics/thrown.ts';
import { sizeText } from '../../../core/model/units.ts';
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { atMost, isOver, pause, within } from '../../../system/deadline.ts';
import { withDiskWatch } from '../../../system/disk-watch.ts';
import { Refusal } from '../../../system/refusal.ts';
import { RESERVE_BYTES } from '../../copies/disk-watch.ts';
import { selectRow } from '../../query.ts';
import { atSource } from '../source/session.ts';
import { sourceText } from '../source/url.ts';
import { alsoStoppedBy, asSuperuser, type Primary } from '../target.ts';
import type { Copy } from './tables.ts';

const EVERY_MS = 2_000;
const SILENCE_MS = 120_000;

/** Runs `check` every few seconds beside `work`, and stops the work if it throws. */
async function beside<P extends Primary, T>(
  primary: P,
  check: (primary: P) => Promise<void>,
  work: (primary: P) => Promise<T>,
): Promise<T> {
  const ended = new AbortController();
  const shared = alsoStoppedBy(primary, ended.signal);
  const repeat = async (): Promise<void> => {
    for (await pause(EVERY_MS, shared.deadline); !isOver(shared.deadline); await pause(EVERY_MS, shared.deadline))
      await check(shared);
  };
  repeat().catch((error: unknown) => ended.abort(error));
  try {
    return await work(shared);
  } catch (error) {
    ended.signal.throwIfAborted();
    throw error;
  } finally {
    ended.abort();
  }
}

async function checkDisks({ checkNodes }: Copy): Promise<void> {
  for (const { member, free_bytes: free } of await checkNodes({ bytes: 0, extensions: [], locales: [] }))
    if (free !== null && free < RESERVE_BYTES)
      throw new Refusal(IMPORT_ERRORS.diskFilling({ dir: `the data directory of ${member}`, free: sizeText(free) }));
}

export function supervised<T>(copy: Copy, work: (copy: Copy) => Promise<T>): Promise<T> {
  const disks = { dirs: () => copy.fills, problem: IMPORT_ERRORS.diskFilling, floorBytes: RESERVE_BYTES };
  return atSource(copy, copy.request, (source) => {
    const check = async (current: Copy): Promise<void> => {
      await checkDisks(current);
      if ((await within(source('select'), atMost(current.deadline, SILENCE_MS))) === undefined)
        throw new Refusal(
          IMPORT_ERRORS.unreachable({ source: sourceText(copy.request), detail: 'it has stopped answering' }),
        );
    };
    return withDiskWatch(disks, (filling) => beside(alsoStoppedBy(copy, filling), check, work));
  });
}

/** Reports how large the database has grown while `work` runs. */
export function withGrowth<T>(copy: Copy, phase: string, work: (copy: Copy) => Promise<T>): Promise<T> {
  const total = copy.survey.bytes;
  copy.progress({ phase });
  const size = "select greatest(pg_database_size($1::name) - pg_database_size('template0'), 0) as bytes";
  const report = async (current: Copy): Promise<void> => {
    const { deadline } = current;
    const startMs = deadline.clock.bootMs();
    const progress = await asSuperuser(current, (query) =>
      selectRow<{ bytes: number }>(query, size, [copy.loader.name]),
    ).then(
      ({ bytes }) => ({
        detail: `${sizeText(bytes)} of about ${sizeText(total)}`,
        fraction: Math.min(bytes / total, 0.99),
      }),
      (error: unknown) => ({ detail: `size unknown: ${reasonOf(error)}` }),
    );
    if (!isOver(deadline)) copy.progress({ phase, ...progress });
    // Measuring visits every file, so it gets only a small share of the time.
    await pause(50 * (deadline.clock.bootMs() - startMs), deadline);
  };
  return beside(copy, report, work);
}
