import { reasonOf } from '../../../core/basics/thrown.ts';
import type { LocalPostgres, PostmasterId, Slot } from '../../../core/model/local-postgres.ts';
import type { LogicalSlotWork } from '../../../core/model/logical-slot.ts';
import { lsnToText } from '../../../core/model/lsn.ts';
import { known } from '../../../core/model/seen.ts';
import { literal } from '../../../core/model/sql-quote.ts';
import type { Deadline } from '../../../system/deadline.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { withConnection } from '../../access/sql/sql-connection.ts';
import { SqlFailure } from '../../access/base/sql-failure.ts';
import { localPlace } from '../../access/sql/sql-places.ts';
import { slotsWithoutWal } from './slot-wal.ts';

/** Creating a slot waits for all running transactions. After this timeout it is retried. */
const TEND_MS = 60_000;
/** SQLSTATEs for a slot that lacks its WAL or was invalidated. */
const BROKEN_CODES: ReadonlySet<string | undefined> = new Set(['58P01', '55000']);

const CHECK_AGAIN_MS = 5_000;

interface WalCheck {
  /** Start time of the server. Copies change only while it is stopped, so one check per start is enough. */
  readonly startedAt: string;
  missing?: readonly string[];
  /** Set if the check failed. */
  againAtMs?: number;
}

/** Creates and advances logical slots in the background, because both can be slow and nothing may wait for them. */
export class LogicalSlotTender {
  readonly #options: PostgresOptions;
  readonly #onTended: () => void;
  readonly #end = new AbortController();
  #isBusy = false;
  #server = '';
  #broken: Readonly<Record<string, string>> = {};
  #walCheck: WalCheck | undefined;

  constructor(options: PostgresOptions, onTended: () => void) {
    this.#options = options;
    this.#onTended = onTended;
  }

  /** Does nothing while the previous work is still running. */
  tend(work: readonly LogicalSlotWork[]): void {
    if (this.#isBusy || this.#end.signal.aborted) return;
    this.#isBusy = true;
    void this.#tendAll(work).finally(() => {
      this.#isBusy = false;
      if (!this.#end.signal.aborted) this.#onTended();
    });
  }

  /**
   * Slots that this postmaster could not use. A restart clears the list, because the slots may have been copied again.
   */
  broken(postmaster: PostmasterId | undefined): Readonly<Record<string, string>> {
    const server = postmaster === undefined ? '' : `${postmaster.pid} ${postmaster.startTicks}`;
    if (server !== this.#server) this.#broken = {};
    this.#server = server;
    return this.#broken;
  }

  /** A standby's logical slots that lack their WAL. All of them, until a check in the background has finished. */
  withoutWal(sql: LocalPostgres['sql']): readonly string[] {
    const server = known(sql);
    const slots = server?.kind === 'standby' ? server.slots.filter(({ kind }) => kind === 'logical') : [];
    if (server === undefined || slots.length === 0) return [];
    const last = this.#walCheck;
    if (last?.startedAt !== server.startedAt || this.#options.clock.bootMs() >= (last.againAtMs ?? Infinity))
      void this.#checkWal(server.startedAt, slots);
    return this.#walCheck?.missing ?? slots.map(({ name }) => name);
  }

  close(): void {
    this.#end.abort();
  }

  #deadline(): Deadline {
    const { clock } = this.#options;
    return { clock, atMs: clock.bootMs() + TEND_MS, signal: this.#end.signal };
  }

  async #checkWal(startedAt: string, slots: readonly Slot[]): Promise<void> {
    const check: WalCheck = { startedAt };
    this.#walCheck = check;
    try {
      check.missing = await slotsWithoutWal(this.#options, slots, this.#deadline());
      this.#onTended();
    } catch {
      // The slots are reported as not ready until a later check succeeds.
      check.againAtMs = this.#options.clock.bootMs() + CHECK_AGAIN_MS;
    }
  }

  async #tendAll(work: readonly LogicalSlotWork[]): Promise<void> {
    const deadline = this.#deadline();
    for (const one of work) {
      try {
        await this.#tendOne(one, deadline);
      } catch (error) {
        this.#noteFailure(one, error);
      }
    }
  }

  async #tendOne({ name, database, plugin, to }: LogicalSlotWork, deadline: Deadline): Promise<void> {
    const place = { ...localPlace(this.#options), database };
    const text =
      to === undefined
        ? `SELECT pg_create_logical_replication_slot(${literal(name)}, ${literal(plugin)})`
        : `SELECT pg_replication_slot_advance(${literal(name)}, ${literal(lsnToText(to))})`;
    await withConnection(place, 'slots', deadline, async (connection) => {
      await connection.query('SET statement_timeout = 0', deadline);
      await connection.query(text, deadline);
    });
  }

  #noteFailure(work: LogicalSlotWork, error: unknown): void {
    if (this.#end.signal.aborted) return;
    const why = reasonOf(error);
    const isBroken = error instanceof SqlFailure && work.to !== undefined && BROKEN_CODES.has(error.code);
    if (isBroken) this.#broken = { ...this.#broken, [work.name]: why };
    const action = work.to === undefined ? 'create' : 'advance';
    this.#options.note?.(`could not ${action} logical slot ${work.name}: ${why}`, 'WARNING');
  }
}
