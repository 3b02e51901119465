// The causes in a member's machine: its CPU, its disk and its cache.
import { durationText, sizeText } from '../../../../core/model/units.ts';
import type { Counts } from '../../details.ts';
import type { LoadFinding } from '../../model.ts';
import { top, total } from '../../series.ts';
import { type Evidence, slowdownOf } from '../evidence.ts';
import type { NamedLoad } from '../queries.ts';
import { perSecond } from '../totals.ts';
import { percentText, roughText, sentences, upFrom } from '../words.ts';
import { type Cause, STAGES } from './cause.ts';
import { addedWait, leadingEvent } from './waits.ts';

/** Shares of the machine's CPU time. */
const STARVED = { busy: 0.85, others: 0.4, addedOthers: 0.3, stolen: 0.2 };
/** PostgreSQL is throttled if its sessions want this many cores, and get less than this share of that on a machine that is not busy. */
const THROTTLED = { sessions: 1, share: 0.3, busy: 0.6 };
/** On a machine that was busy before, only the queue for its cores can grow: by this factor, and by this many threads for each core. */
const CROWDED = { factor: 2, perCore: 2 };
/** With a machine that is starved, statements count as slower from this factor on. */
export const SLOWER_WHILE_STARVED = 1.3;
export const TICK_MS = 10;
const DISK_FACTOR = 3;
const CHECKPOINTS = { least: 2, everyMs: 300_000 };
/** Kornak requests up to about this many on all members for a switchover, a restart or a backup. */
const OWN_CHECKPOINTS = 12;
const BLOCK_BYTES = 8_192;

/** The member on which the most time was added. */
function busiestMember({ loads }: Pick<Evidence, 'loads'>, wait: string): NamedLoad | undefined {
  const pace = ({ waits, statement_ms: ms, sampled_ms: sampledMs }: NamedLoad['usage']): number =>
    ((waits[wait] ?? 0) + ms) / (sampledMs || Infinity);
  return top(loads, (load) => pace(load.usage) - pace(load.before), 1)[0];
}

function countsOf(load: NamedLoad): readonly [now: Counts, before: Counts] {
  return [load.usage.details?.counts ?? {}, load.before.details?.counts ?? {}];
}

function cpuShares({ cpu = 0, cpu_busy: busy = 0, cpu_postgres: postgres = 0, cpu_stolen: stolen = 0 }: Counts) {
  return cpu === 0 ? undefined : { busy: busy / cpu, others: Math.max(0, busy - postgres) / cpu, stolen: stolen / cpu };
}

/** The average number of threads outside PostgreSQL that wanted a core. NaN if it was not recorded. */
function otherThreads({ details, waits, sampled_ms: ms }: NamedLoad['usage']): number {
  return Math.max(0, (details?.counts?.['runnable_ms'] ?? Number.NaN) - (waits['CPU'] ?? 0)) / ms;
}

/** The member whose own statements lost the most time. A machine's load explains nothing unless it slowed them down. */
function slowedMember({ loads, queries }: Evidence): NamedLoad | undefined {
  const slowed = loads.filter(({ name }) => {
    const own = queries.filter(({ row }) => row.members[0] === name && row.wait !== 'Lock');
    return slowdownOf(own).factor >= SLOWER_WHILE_STARVED;
  });
  return busiestMember({ loads: slowed }, 'CPU');
}

/** The finding if something else has taken the CPU that PostgreSQL needed. */
export function starvedMember(evidence: Evidence): LoadFinding | undefined {
  const load = slowedMember(evidence);
  const [now, before] = load === undefined ? [] : countsOf(load).map(cpuShares);
  if (load === undefined || now === undefined || before === undefined) return undefined;
  const common = { kind: 'cpu', query: null, charts: ['cpuPercent', 'transactionsPerS'] } as const;
  if (now.stolen - before.stolen >= STARVED.stolen)
    return {
      ...common,
      summary: `The hypervisor withheld ${percentText(now.stolen)} of the CPU time of ${load.name}${upFrom(before.stolen, percentText)}.`,
      hint: 'The machine has used up its CPU credits, or its host is overloaded.',
    };
  if (now.busy < STARVED.busy || now.others < STARVED.others) return undefined;
  const threads = otherThreads(load.usage);
  const threadsBefore = otherThreads(load.before);
  const isCrowded = threads >= Math.max(CROWDED.factor * threadsBefore, threadsBefore + CROWDED.perCore * load.cores);
  if (!isCrowded && now.others - before.others < STARVED.addedOthers) return undefined;
  return {
    ...common,
    summary: `Programs other than PostgreSQL used ${percentText(now.others)} of the CPU of ${load.name}${upFrom(before.others, percentText)}.`,
    hint: sentences(
      isCrowded &&
        `On average, ${roughText(threads)} of their threads ran or waited for a core${upFrom(threadsBefore)}.`,
      operationsText(evidence),
      `Run top on ${load.name} to find them.`,
    ),
  };
}

function throttledMember(evidence: Evidence): LoadFinding | undefined {
  const load = busiestMember(evidence, 'CPU');
  if (load === undefined) return undefined;
  const [counts] = countsOf(load);
  const wanted = Math.min(load.cores, (load.usage.waits['CPU'] ?? 0) / load.usage.sampled_ms);
  const used = (TICK_MS * (counts.cpu_postgres ?? 0)) / (counts.ms ?? 1);
  const isThrottled = wanted >= THROTTLED.sessions && used < THROTTLED.share * wanted;
  if (!isThrottled || (cpuShares(counts)?.busy ?? 1) > THROTTLED.busy) return undefined;
  return {
    kind: 'cpu',
    summary: `PostgreSQL on ${load.name} needed ${roughText(wanted)} cores and got ${roughText(used)}, although the machine was not busy.`,
    query: null,
    hint: 'Look for a CPU limit on its service or container, and for swapping.',
    charts: ['cpuPercent', 'memoryPercent'],
  };
}

function operationsText({ marks }: Evidence): string | undefined {
  const texts = marks.filter(({ kind }) => !['settings', 'alert', 'failover', 'switchover'].includes(kind));
  return texts.length === 0 ? undefined : `At that time, there was a ${texts.at(-1)?.text}.`;
}

/** Finds the CPU and disk causes for a period in which performance was worse. */
export function machineCauses(evidence: Evidence): readonly Cause[] {
  const cpu = starvedMember(evidence) ?? throttledMember(evidence);
  const diskMs = addedWait(evidence, 'IO', true);
  const disk = checkpointFinding(evidence) ?? (diskMs > 0 ? diskFinding(evidence) : undefined);
  const { now, before, slowdown } = evidence;
  const otherWaitsMs = ['IO', 'Lock'].map((wait) => Math.max(0, (now.waits[wait] ?? 0) - (before?.waits[wait] ?? 0)));
  const cpuMs = Math.max(slowdown.addedMs, evidence.addedMs) - Math.max(...otherWaitsMs);
  return [
    ...(cpu ? [{ finding: cpu, stage: STAGES.resource, ms: Math.max(1, cpuMs), explains: ['CPU'] }] : []),
    ...(disk ? [{ finding: disk, stage: STAGES.resource, ms: diskMs, explains: ['IO'] }] : []),
  ];
}

function checkpointFinding({ now, before, marks }: Evidence): LoadFinding | undefined {
  const own = OWN_CHECKPOINTS * marks.filter(({ kind }) => kind !== 'alert' && kind !== 'settings').length;
  const count = now.counts.checkpoints ?? 0;
  const earlier = before?.counts.checkpoints ?? 0;
  if (
    before?.hasDetails !== true ||
    count - own < Math.max(CHECKPOINTS.least, now.ms / CHECKPOINTS.everyMs, 3 * earlier)
  )
    return undefined;
  const walText = (counts: Counts): string => sizeText(Math.round(perSecond(counts.wal_bytes, now)));
  return {
    kind: 'disk',
    summary: `Checkpoints were forced ${roughText(count)} times${upFrom(earlier)}.`,
    query: null,
    hint: `WAL was written at ${walText(now.counts)} a second, and at ${walText(before.counts)} before. Raise max_wal_size, unless something ran CHECKPOINT.`,
    charts: ['checkpointBytesPerS', 'walBytesPerS', 'diskLatencyMs'],
  };
}

function diskFinding(evidence: Evidence): LoadFinding | undefined {
  const load = busiestMember({ loads: evidence.loads.filter(({ usage }) => usage.waits['IO'] !== undefined) }, 'IO');
  const event = leadingEvent(evidence, /^IO:|^LWLock:WALWrite$/);
  // The query that writes temporary files is the cause of those waits.
  if (load === undefined || /^buffile/i.test(event)) return undefined;
  const waited = `${percentText((load.usage.waits['IO'] ?? 0) / total(load.usage.waits))} of the load`;
  const cache = /read|aio/i.test(event) ? cacheFinding(load, waited) : undefined;
  return (
    cache ?? {
      kind: 'disk',
      summary: `${/^wal/i.test(event) ? 'Commits' : 'Queries'} waited for the disk of ${load.name}, which was ${waited}.`,
      query: null,
      hint: sentences(
        latencyText(load),
        operationsText(evidence),
        'Look for another program that uses the disk, and for a cloud disk that has reached its limit or used up its credits.',
      ),
      charts: ['diskLatencyMs', 'diskBusyPercent', 'diskWriteBytesPerS'],
    }
  );
}

function latencyText(load: NamedLoad): string | false {
  const [ms = 0, before = 0] = countsOf(load).map((it) => (it.disk_ms ?? 0) / (it.disk_requests ?? Infinity));
  return before > 0 && ms >= 2 * before && `A request took ${durationText(ms)}${upFrom(before, durationText)}.`;
}

function cacheFinding(load: NamedLoad, waited: string): LoadFinding | undefined {
  const [reads = 0, before = 0] = countsOf(load).map((it) => perSecond(it.read_blocks, { ms: it.ms ?? 0 }));
  if (countsOf(load)[1].ms === undefined || reads <= DISK_FACTOR * before) return undefined;
  const size = (blocks: number): string => sizeText(Math.round(blocks * BLOCK_BYTES));
  return {
    kind: 'disk',
    summary: `More data was missing from the cache of ${load.name}: it read ${size(reads)} a second${upFrom(before, size)}.`,
    query: null,
    hint: `Waits for the disk were ${waited}. The cache is cold after a restart or a failover, a large scan has replaced it, or the data has outgrown it.`,
    charts: ['cacheHitPercent', 'diskReadBytesPerS', 'diskLatencyMs'],
  };
}
