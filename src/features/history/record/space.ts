// Measures the disks each minute, and records them with the largest tables each hour.
import { PROBE_NAME } from '../../../config/features/probe.ts';
import { HOUR_MS } from '../../../core/basics/magnitudes.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { FeatureContext, FeatureMetric, LocalMember } from '../../feature.ts';
import { diskFacts } from '../../health/facts/disks.ts';
import type { DiskFacts } from '../../health/facts/member-facts.ts';
import type { Growth } from '../../health/facts/trends.ts';
import { metric } from '../../metrics.ts';
import { selectRow, selectRows } from '../../query.ts';
import { growthOf, MEASURED_TABLES, type Sizes, TREND_MS } from '../report/growth.ts';
import { top } from '../series.ts';
import type { HistoryStore } from '../store/store.ts';

const SQL_MS = 5_000;
const TASK = "the load history's measuring of sizes";
const DATABASES_MAX = 20;
/** The history leaves the smaller of these free. */
const SPARED = { bytes: 256 * 2 ** 20, share: 0.05 };

const SERVER = `
  select (select coalesce(sum(size), 0) from pg_ls_waldir()) as wal_bytes,
    array(select datname from pg_database where datallowconn and not datistemplate and datname <> '${PROBE_NAME}'
      order by pg_stat_get_db_blocks_fetched(oid) desc limit ${DATABASES_MAX}) as databases`;

/** Measuring takes a lock, so only the likely candidates are measured. A table has no page count until its first vacuum. */
const TABLES = `
  select current_database() as database, oid::regclass::text as table, coalesce(pg_total_relation_size(oid), 0) as bytes
  from (select c.oid from pg_class c left join pg_class toast on toast.oid = c.reltoastrelid
    where c.relkind in ('r', 'm') and c.relpersistence <> 't' and (c.oid >= 16384 or c.relpages > 1000)
    order by greatest(c.relpages::int8 + coalesce(toast.relpages, 0), pg_stat_get_live_tuples(c.oid) / 100) desc
    limit ${MEASURED_TABLES}) largest`;

export class SpaceKeeper {
  /** Undefined until the first measurement. */
  growth: Growth | undefined;
  readonly #log: FeatureContext['log'];
  readonly #member: LocalMember;
  readonly #store: HistoryStore;
  #disks: readonly DiskFacts[] = [];
  #recordedMs = -Infinity;

  constructor(log: FeatureContext['log'], member: LocalMember, store: HistoryStore) {
    this.#log = log;
    this.#member = member;
    this.#store = store;
  }

  get hasRoom(): boolean {
    const disk = this.#disks.find(({ uses }) => uses.includes('state'));
    return disk === undefined || disk.free_bytes > Math.min(SPARED.bytes, SPARED.share * disk.total_bytes);
  }

  metrics(): readonly FeatureMetric[] {
    const samples = (field: 'free_bytes' | 'total_bytes'): FeatureMetric['samples'] =>
      this.#disks.map((disk) => ({ value: disk[field], labels: { path: disk.path } }));
    const dates = (this.growth?.disks ?? []).flatMap(({ path, full_at_ms: at }) =>
      at === null ? [] : [{ value: Math.round(at / 1000), labels: { path } }],
    );
    return [
      metric('kornak_disk_free_bytes', samples('free_bytes')),
      metric('kornak_disk_size_bytes', samples('total_bytes')),
      metric('kornak_disk_full_timestamp_seconds', dates),
    ];
  }

  async measure(isRecording: boolean): Promise<void> {
    this.#disks = await diskFacts(this.#member.config());
    if (!isRecording) this.growth = undefined;
    if (!isRecording || performance.now() - this.#recordedMs < HOUR_MS || this.#member.status()?.state !== 'running')
      return;
    const sizes = await this.#sizes();
    this.#recordedMs = performance.now();
    this.#store.sizes.add(sizes);
    this.growth = growthOf(sizes, await this.#store.sizes.all({ from_ms: sizes.at - TREND_MS + 1, to_ms: sizes.at }));
  }

  async #sizes(): Promise<Sizes> {
    const { wal_bytes: walBytes, databases } = await this.#member.sql({ timeoutMs: SQL_MS, task: TASK }, (query) =>
      selectRow<{ wal_bytes: number; databases: readonly string[] }>(query, SERVER),
    );
    const disks = this.#disks.map(({ uses, ...disk }) => ({ ...disk, wal_bytes: uses.includes('wal') ? walBytes : 0 }));
    const tables: Sizes['tables'][number][] = [];
    for (const database of databases) tables.push(...(await this.#tablesIn(database)));
    return { at: Date.now(), disks, tables: top(tables, ({ bytes }) => bytes, MEASURED_TABLES) };
  }

  /** A database with a locked table is left to the next hour. */
  async #tablesIn(database: string): Promise<Sizes['tables']> {
    try {
      return await this.#member.sql({ timeoutMs: SQL_MS, database, task: TASK }, async (query) => {
        await query('set lock_timeout = 100');
        return selectRows<Sizes['tables'][number]>(query, TABLES);
      });
    } catch (error) {
      this.#log.log('DEBUG', `cannot measure the tables: ${reasonOf(error)}`, { database });
      return [];
    }
  }
}
