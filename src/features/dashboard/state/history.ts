// The last 24 hours of the charts, in memory. Samples older than an hour are merged, so there are about 1,050 in all.
import { type Sample, SAMPLE_FIELDS, type SampleField, type Series } from '../protocol.ts';
import type { Counters } from '../status.ts';

export const SAMPLE_MS = 10_000;
const DETAILED_MS = 3_600_000;
const KEPT_MS = 24 * DETAILED_MS;
const MERGED_MS = 120_000;

/** What one member reported at one time. The counters only grow, until PostgreSQL or the machine restarts. */
export interface MemberCounters extends Counters {
  readonly name: string;
  readonly lagBytes: number | undefined;
  /** Only on a primary. */
  readonly walPosition: number | undefined;
}

type Counter =
  | 'walPosition'
  | 'transactions'
  | 'checkpoint_bytes'
  | 'blocks_hit'
  | 'blocks_fetched'
  | 'cpu_ticks'
  | 'cpu_busy_ticks'
  | 'probe_commits';
type DiskCounter = Exclude<keyof NonNullable<Counters['disks']>[number], 'device'>;
type DiskValue = (growth: (counter: DiskCounter) => number) => number;

const peak = (values: readonly number[]): number => Math.max(...values);
const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b);
const mean = (values: readonly number[]): number => sum(values) / values.length;

/** An average would hide a short queue. */
const MERGERS: Readonly<Record<SampleField, typeof mean>> = {
  lagBytes: peak,
  connections: peak,
  waits: peak,
  lockWaits: peak,
  poolQueue: peak,
  diskUsedPercent: peak,
  transactionsPerS: mean,
  walBytesPerS: mean,
  checkpointBytesPerS: mean,
  cacheHitPercent: mean,
  commitMs: peak,
  cpuPercent: peak,
  memoryPercent: peak,
  diskReadBytesPerS: mean,
  diskWriteBytesPerS: mean,
  diskLatencyMs: peak,
  diskBusyPercent: peak,
};
const WAIT_GROUPS = ['CPU', 'Lock', 'IO', 'LWLock', 'SyncRep', 'Other'];

export class History {
  #samples: readonly Sample[] = [];
  #previous: { readonly at: number; readonly members: readonly MemberCounters[] } | undefined;

  /** Oldest first. */
  get samples(): readonly Sample[] {
    return this.#samples;
  }

  get lastHour(): readonly Sample[] {
    const since = (this.#samples.at(-1)?.at ?? 0) - DETAILED_MS;
    return this.#samples.filter(({ at }) => at > since);
  }

  add(at: number, members: readonly MemberCounters[], poolQueue: Series = {}): void {
    const previous = this.#previous;
    const before = (member: MemberCounters) => previous?.members.find(({ name }) => name === member.name);
    const growth = (member: MemberCounters, counter: Counter): number =>
      increase(before(member)?.[counter], member[counter]);
    const byMember = (valueOf: (member: MemberCounters) => number | undefined): Series =>
      seriesOf(members.map((member) => [member.name, valueOf(member)]));
    const seconds = Math.max(0, at - (previous?.at ?? at)) / 1000;
    const rate = (counter: Counter): Series => byMember((member) => growth(member, counter) / seconds);
    const byDisks = (combine: typeof sum, valueOf: DiskValue): Series =>
      byMember((member) => {
        const values = diskValues(before(member), member, valueOf);
        return values.length === 0 ? undefined : combine(values);
      });
    const sample = {
      at,
      lagBytes: byMember((member) => member.lagBytes),
      connections: byMember((member) => member.connections),
      transactionsPerS: rate('transactions'),
      walBytesPerS: rate('walPosition'),
      checkpointBytesPerS: rate('checkpoint_bytes'),
      cacheHitPercent: byMember((member) => (100 * growth(member, 'blocks_hit')) / growth(member, 'blocks_fetched')),
      diskUsedPercent: byMember((member) => member.disk_used_percent),
      lockWaits: byMember(({ waits }) => waits && (waits['Lock'] ?? 0)),
      waits: groupedWaits(members),
      poolQueue,
      commitMs: seriesOf([
        ['Commit', members.find((member) => growth(member, 'probe_commits') > 0)?.probe_commit_ms],
        ...members
          .filter((member) => growth(member, 'walPosition') > 0)
          .flatMap((member) => Object.entries(member.standby_flush_ms ?? {}))
          .map(([name, ms]) => [`Wait for ${name}`, ms] as const),
      ]),
      cpuPercent: byMember((member) =>
        Math.min(100, (100 * growth(member, 'cpu_busy_ticks')) / growth(member, 'cpu_ticks')),
      ),
      memoryPercent: byMember((member) => member.memory_used_percent),
      diskReadBytesPerS: byDisks(sum, (grown) => grown('read_bytes') / seconds),
      diskWriteBytesPerS: byDisks(sum, (grown) => grown('written_bytes') / seconds),
      diskLatencyMs: byDisks(peak, (grown) => grown('request_ms') / grown('requests')),
      diskBusyPercent: byDisks(peak, (grown) => Math.min(100, grown('busy_ms') / seconds / 10)),
    };
    this.#previous = { at, members };
    // If the clock was set back, the later samples are dropped to keep the order.
    const kept = this.#samples.filter((it) => it.at > at - KEPT_MS && it.at < at);
    this.#samples = [...mergedBefore(periodOf(at - DETAILED_MS), kept), sample];
  }

  /** Adds another dashboard's samples from before this one started. */
  prepend(samples: readonly Sample[]): void {
    const firstAt = this.#samples[0]?.at ?? Infinity;
    this.#samples = [...samples.filter(({ at }) => at < firstAt), ...this.#samples];
  }
}

/** NaN if a value is unknown, or the counter was reset. */
function increase(before = Number.NaN, now = Number.NaN): number {
  return now < before ? Number.NaN : now - before;
}

function diskValues(before: Counters | undefined, { disks = [] }: Counters, valueOf: DiskValue): readonly number[] {
  return disks
    .map((disk) => {
      const earlier = before?.disks?.find(({ device }) => device === disk.device);
      return valueOf((counter) => increase(earlier?.[counter], disk[counter]));
    })
    .filter((value) => Number.isFinite(value));
}

function seriesOf(values: readonly (readonly [name: string, value: number | undefined])[]): Series {
  return Object.fromEntries(
    values.flatMap(([name, value = Number.NaN]) =>
      Number.isFinite(value) ? [[name, Math.round(value * 10) / 10]] : [],
    ),
  );
}

function groupedWaits(members: readonly MemberCounters[]): Series {
  const reported = members.map(({ waits }) => waits).filter((waits) => waits !== undefined);
  if (reported.length === 0) return {};
  const totals = Object.fromEntries(WAIT_GROUPS.map((group) => [group, 0]));
  for (const [type, count] of reported.flatMap((waits) => Object.entries(waits))) {
    const group = WAIT_GROUPS.includes(type) ? type : 'Other';
    totals[group] = (totals[group] ?? 0) + count;
  }
  return totals;
}

function periodOf(at: number): number {
  return Math.floor(at / MERGED_MS) * MERGED_MS;
}

function mergedBefore(endAt: number, samples: readonly Sample[]): readonly Sample[] {
  const isDue = ({ at, spanMs }: Sample): boolean => spanMs === undefined && at < endAt;
  const due = samples.filter(isDue);
  if (due.length === 0) return samples;
  const periods = [...new Set(due.map(({ at }) => periodOf(at)))];
  const merged = periods.map((at) =>
    mergedSample(
      at,
      due.filter((sample) => periodOf(sample.at) === at),
    ),
  );
  return [...samples.filter((sample) => !isDue(sample)), ...merged].toSorted((a, b) => a.at - b.at);
}

function mergedSample(at: number, samples: readonly Sample[]): Sample {
  const fields = SAMPLE_FIELDS.map((field) => {
    const all = samples.map((sample) => sample[field] ?? {});
    const names = [...new Set(all.flatMap((series) => Object.keys(series)))];
    return [
      field,
      seriesOf(names.map((name) => [name, MERGERS[field](all.flatMap((series) => series[name] ?? []))])),
    ] as const;
  });
  return { ...Object.fromEntries(fields), at, spanMs: MERGED_MS };
}
