// The demo's client: the lab's row writer on a table that survives in a kept cluster.
import { reasonOf } from '../core/basics/thrown.ts';
import { Ledger } from '../local/writer/ledger.ts';
import { RowWriter } from '../local/writer/row-writer.ts';
import type { Session, SqlTarget } from '../local/writer/session.ts';

const COLUMNS = 'number bigint PRIMARY KEY, at timestamptz NOT NULL DEFAULT now()';
/** A write this recent shows that the cluster serves this client. */
const FRESH_ACK_MS = 500;

interface DemoWriterOptions {
  readonly table: string;
  readonly timeoutMs?: number;
  /** Gets the error of a failed statement. One that repeats before a write has succeeded is left out. */
  readonly onError?: (text: string) => void;
}

export class DemoWriter extends RowWriter {
  readonly table: string;
  readonly #onError: DemoWriterOptions['onError'];
  #lastError: string | undefined;
  #hasTable = false;
  #lostCount: number | undefined;

  constructor(targets: readonly SqlTarget[], { table, onError, ...limits }: DemoWriterOptions) {
    super({
      targets,
      table: { name: table, column: 'number' },
      ledger: new Ledger({ keepsHistory: false }),
      ...limits,
    });
    this.table = table;
    this.#onError = onError;
  }

  get isServed(): boolean {
    return (this.ledger.silenceMs(performance.now()) ?? Infinity) < FRESH_ACK_MS;
  }

  /** The result of the last successful `verify`. */
  get lostCount(): number | undefined {
    return this.#lostCount;
  }

  /** Counts the acknowledged rows that the primary lacks. Returns undefined if no primary could be asked. */
  async verify(signal?: AbortSignal): Promise<number | undefined> {
    const lost = await this.lost(signal).catch(() => undefined);
    this.#lostCount = lost?.length ?? this.#lostCount;
    return lost?.length;
  }

  protected override async connect(signal: AbortSignal): Promise<Session | undefined> {
    const session = await super.connect(signal);
    if (session === undefined) return undefined;
    try {
      if (!this.#hasTable) await this.#prepareTable(session);
    } catch {
      session.close();
      return undefined;
    }
    // A new connection may follow a failover, which is when rows could be missing.
    void this.verify();
    return session;
  }

  protected override async step(session: Session): Promise<void> {
    try {
      await super.step(session);
      this.#lastError = undefined;
    } catch (error) {
      const text = reasonOf(error);
      if (!this.isStopped && text !== this.#lastError) this.#onError?.(text);
      this.#lastError = text;
      throw error;
    }
  }

  async #prepareTable({ client }: Session): Promise<void> {
    await client.query(`CREATE TABLE IF NOT EXISTS ${this.table} (${COLUMNS})`);
    const { rows } = await client.query<{ last: string }>(`SELECT coalesce(max(number), 0) AS last FROM ${this.table}`);
    this.ledger.continueAfter(Number(rows[0]?.last ?? 0));
    this.#hasTable = true;
  }
}
