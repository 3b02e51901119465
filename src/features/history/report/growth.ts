// Predicts when a disk will be full.
import { DAY_MS } from '../../../core/basics/magnitudes.ts';
import type { Growth } from '../../health/facts/trends.ts';
import { grouped, lowerMedian, sum, top } from '../series.ts';

type Disk = Readonly<{ path: string; total_bytes: number; free_bytes: number; wal_bytes: number }>;

export interface Sizes {
  readonly at: number;
  readonly disks: readonly Disk[];
  readonly tables: readonly Readonly<{ database: string; table: string; bytes: number }>[];
}

/** Seven differences between days, so that a weekly cleanup is among them. */
export const TREND_MS = 8 * DAY_MS;
/** An import can fall on two days, which must not be most of them. */
const DIFFERENCES_MIN = 4;
/** A day with fewer hourly readings may have missed its lowest use. */
const READINGS_MIN = 20;
const FORECAST_DAYS_MAX = 3_650;
export const MEASURED_TABLES = 50;
const TABLES_MAX = 10;

/** `earlier` is oldest first. */
export function growthOf(now: Sizes, earlier: readonly Sizes[]): Growth {
  const all = [...earlier, now];
  const tables = now.tables
    .map((table) => ({ ...table, grown_bytes: table.bytes - firstSize(table, all) }))
    .filter((table) => table.grown_bytes > 0);
  return {
    observed_ms: now.at - (earlier[0] ?? now).at,
    disks: now.disks.map((disk) => forecast(disk, now.at, all)),
    tables: top(tables, (table) => table.grown_bytes, TABLES_MAX),
  };
}

/** A table that is missing from its database's first reading did not exist, or was smaller than those in it. */
function firstSize({ database, table }: Sizes['tables'][number], all: readonly Sizes[]): number {
  const { tables = [] } = all.find((sizes) => sizes.tables.some((it) => it.database === database)) ?? {};
  const listed = tables.find((it) => it.database === database && it.table === table);
  return listed?.bytes ?? (tables.length < MEASURED_TABLES ? 0 : Math.min(...tables.map(({ bytes }) => bytes)));
}

/**
 * Compares the lowest use of each day, without WAL, so that temporary files do not count. The median of the differences ignores
 * an import, and their mean allows for a cleanup. The lower of the two applies.
 */
function forecast(
  { wal_bytes: walBytes, ...disk }: Disk,
  nowMs: number,
  all: readonly Sizes[],
): Growth['disks'][number] {
  const readings = all.flatMap(({ at, disks }) =>
    disks.filter(({ path }) => path === disk.path).map((it) => ({ ...it, age: Math.floor((nowMs - at) / DAY_MS) })),
  );
  const days = top(
    [...grouped(readings, ({ age }) => age)].filter(([, day]) => day.length >= READINGS_MIN),
    ([age]) => age,
  ).map(([age, day]) => ({ age, used: Math.min(...day.map((it) => it.total_bytes - it.free_bytes - it.wal_bytes)) }));
  const rates = days.flatMap((day, index) => {
    const before = days[index - 1];
    return before === undefined ? [] : [(day.used - before.used) / (before.age - day.age)];
  });
  if (rates.length < DIFFERENCES_MIN) return { ...disk, bytes_per_day: null, full_at_ms: null };
  const rate = Math.max(0, Math.round(Math.min(lowerMedian(rates), sum(rates) / rates.length)));
  const daysLeft = Math.max(0, disk.free_bytes + walBytes - lowerMedian(readings.map((it) => it.wal_bytes))) / rate;
  const fullAt = daysLeft < FORECAST_DAYS_MAX ? Math.round(nowMs + daysLeft * DAY_MS) : null;
  return { ...disk, bytes_per_day: rate, full_at_ms: fullAt };
}
