// A server that has just been promoted or restarted, and reads its working set from the disk.
import type { LoadFinding } from '../../model.ts';
import { sum, top } from '../../series.ts';
import type { Usage } from '../../usage.ts';
import type { Evidence } from '../evidence.ts';
import type { NamedLoad } from '../queries.ts';
import { percentText } from '../words.ts';
import { type Cause, STAGES } from './cause.ts';

/** With the waits for a page that another session or an I/O worker reads. */
const READS = /^IO:(DataFileRead|DataFilePrefetch|Aio)|^(IPC|LWLock):BufferIO$/i;
const COLD = { ms: 20_000, share: 0.4, factor: 3, firstSteps: 3 };
const EMPTY_THE_CACHE = new Set(['failover', 'switchover', 'rolling restart', 'restore', 'upgrade']);

/** It needs no period before, whose history may have gone with the old primary. */
export function coldCacheCause({ loads, marks, now, before }: Evidence): Cause | undefined {
  const change = marks.findLast(({ kind }) => EMPTY_THE_CACHE.has(kind));
  const [load] = top(loads, ({ usage }) => readMs(usage), 1);
  if (change === undefined || load === undefined || !hasBegunAt(change.end_ms ?? change.at_ms, load)) return undefined;
  const ms = readMs(load.usage);
  if (ms < Math.max(COLD.ms, COLD.share * now.activeMs, COLD.factor * readMs(before ?? {}))) return undefined;
  const finding: LoadFinding = {
    kind: 'disk',
    summary: `The cache of ${load.name} was cold after the ${change.text}: waits for reads from its disk were ${percentText(ms / now.activeMs)} of the load.`,
    query: null,
    hint: 'It ends when the data in use has been read. Another switchover or a restart can start it again.',
    charts: ['cacheHitPercent', 'diskReadBytesPerS', 'diskLatencyMs'],
  };
  return { finding, stage: STAGES.outage, ms, explains: ['IO'] };
}

function readMs({ details }: Pick<Usage, 'details'>): number {
  return sum(Object.entries(details?.events ?? {}).map(([event, ms]) => (READS.test(event) ? ms : 0)));
}

/** A cache is coldest at first. Waits that came earlier, or only later, have another cause. */
function hasBegunAt(atMs: number, { points }: NamedLoad): boolean {
  const waits = points.map((point) => (point.waits['IO'] ?? 0) / point.sampled_ms);
  const start = Math.max(
    0,
    points.findLastIndex((point) => point.at_ms <= atMs),
  );
  const first = Math.max(0, ...waits.slice(start, start + COLD.firstSteps));
  return first >= Math.max(...waits) / 2 && sum(waits.slice(0, start)) < sum(waits) / 2;
}
