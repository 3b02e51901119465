// Reads how each import is doing, from the primary and from its source.
import { reasonOf } from '../../core/basics/thrown.ts';
import { atMost } from '../../system/deadline.ts';
import type { Query } from '../feature.ts';
import { selectRows } from '../query.ts';
import type { ImportStatus } from './api.ts';
import { byKey, readInventory } from './check/inventory.ts';
import { isSkipped } from './check/verdict.ts';
import { currentStream, needsComparison } from './follow/continuity.ts';
import { tablesWrittenTo } from './follow/late-writes.ts';
import { isPublishing, publishedTables } from './follow/publication.ts';
import { isDetached } from './follow/subscribe.ts';
import { ifAny } from './lists.ts';
import { type ImportRecord, isCommandRunning, readRecords } from './record.ts';
import { readExclusions } from './source/exclusions.ts';
import { atSource } from './source/session.ts';
import { readChange } from './source/signature.ts';
import { sourceText } from './source/url.ts';
import type { Primary } from './target.ts';

type SourceState = Pick<ImportStatus, 'behind_bytes' | 'retained_bytes' | 'unreplicated_bytes' | 'trouble'>;

interface Slot {
  readonly active: boolean;
  readonly behind: number | null;
  /** Null once the source has removed WAL that the slot needs. */
  readonly retained: number | null;
}

const SOURCE_MS = 12_000;
const FORGOTTEN_BYTES = 2 ** 30;
const SLOT = `select active, pg_current_wal_lsn() - confirmed_flush_lsn as behind, pg_current_wal_lsn() - restart_lsn as retained
  from pg_replication_slots where slot_name::text in ($1, $1 || '_copy')`;

/** For the phases that last only while a command runs. */
const INTERRUPTED: Partial<Record<ImportStatus['phase'], string>> = {
  copying: 'its copy was interrupted',
  finishing: 'its finish was interrupted, and the source may be read-only and refuse logins',
  aborting: 'it has not been removed completely',
};

export async function readStatuses(
  query: Query,
  { deadline }: Pick<Primary, 'deadline'>,
): Promise<readonly ImportStatus[]> {
  const statuses: Promise<ImportStatus>[] = [];
  for (const record of await readRecords(query)) {
    const { database, phase, request, name } = record;
    const isRunning = await isCommandRunning(query, database);
    const isCopy = await isDetached(query, record);
    const local = isCopy ? 'it belongs to the cluster that this one was restored from' : INTERRUPTED[phase];
    const reading: Promise<SourceState> =
      request.follow === true && !isCopy
        ? atSource({ deadline: atMost(deadline, SOURCE_MS) }, request, (source) => readSource(source, record))
        : Promise.resolve({});
    const known = {
      database,
      phase,
      source: sourceText(request),
      has_full_check: true,
      needs_comparison: phase === 'following' && needsComparison(record, await currentStream(query, name)),
    };
    statuses.push(
      reading
        .catch((error: unknown) => ({ trouble: reasonOf(error) }))
        .then((state) => ({ ...known, ...state, trouble: isRunning ? undefined : (local ?? state.trouble) })),
    );
  }
  return Promise.all(statuses);
}

async function readSource(source: Query, record: ImportRecord): Promise<SourceState> {
  const { name, phase, signature } = record;
  const [slot] = await selectRows<Slot>(source, SLOT, [name]);
  if (slot === undefined || slot.retained === null) return { trouble: 'the source has lost its replication slot' };
  if (phase !== 'following') {
    const [written] = ifAny(
      await tablesWrittenTo(source, record),
      (names) => `a client has written to the source since the finish: ${names}`,
    );
    const forgotten = slot.retained > FORGOTTEN_BYTES ? 'it has not been cleaned up' : undefined;
    return { retained_bytes: slot.retained, trouble: written ?? forgotten };
  }
  const [changed] = ifAny(
    [
      ...(await readChange(source, signature)).others,
      ...((await isPublishing(source, name)) ? [] : [`publication ${name}`]),
    ],
    (names) => `the source's schema has changed: ${names}`,
  );
  const stopped = slot.active ? undefined : "its subscription is not running; see PostgreSQL's log on the primary";
  return {
    retained_bytes: slot.retained,
    behind_bytes: Math.max(0, slot.behind ?? 0),
    unreplicated_bytes: await unreplicatedBytes(source, record),
    trouble: changed ?? stopped,
  };
}

/** New partitions count, so this can grow far beyond what the plan has shown. */
async function unreplicatedBytes(source: Query, { name, request, signature }: ImportRecord): Promise<number> {
  const published = byKey(await publishedTables(source, name));
  const { objects } = await readExclusions(source, request.exclude_objects);
  const excludedRelations = objects.flatMap(({ relation }) => relation ?? []);
  const survey = { signature, excludedRelations, omittedExtensions: request.exclude_extensions ?? [] };
  return (await readInventory(source))
    .filter((it) => it.kind === 'table' && !published.has(it.key) && !isSkipped({ request, survey }, it))
    .reduce((sum, { bytes }) => sum + bytes, 0);
}
