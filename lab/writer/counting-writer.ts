import type { Cluster } from '../cluster/cluster.ts';
import { Ledger, longestGap } from '../../src/local/writer/ledger.ts';
import { RowWriter } from '../../src/local/writer/row-writer.ts';

/** The usual client of a lab cluster. It follows the primary and inserts 1, 2, 3 … into the table `counted`. */
export class CountingWriter {
  readonly #cluster: Cluster;
  readonly #writer: RowWriter;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#writer = new RowWriter({
      targets: cluster.members.map(({ target }) => target),
      table: { name: 'counted', column: 'n' },
      ledger: new Ledger(),
      timeoutMs: 1_000,
    });
  }

  /** Re-creates the table, and resolves after the first acknowledgement. */
  async start(): Promise<void> {
    const primary = await this.#cluster.primary();
    await primary.sql('drop table if exists counted; create table counted (n bigint primary key)');
    this.#writer.start();
    await this.acknowledges();
  }

  stop(): Promise<void> {
    return this.#writer.stop();
  }

  /** Waits until a row that is sent after this call is acknowledged. */
  acknowledges(withinMs?: number): Promise<void> {
    return this.#writer.acknowledges(withinMs);
  }

  /** The acknowledged ids that the primary does not have. */
  lost(): Promise<readonly number[]> {
    return this.#writer.lost();
  }

  get acknowledged(): readonly number[] {
    return this.#writer.ledger.entries.map(({ id }) => id);
  }

  get acknowledgedMs(): readonly number[] {
    return this.#writer.ledger.entries.map(({ atMs }) => atMs);
  }

  get failures(): readonly string[] {
    return this.#writer.failures;
  }

  /** The longest gap between two acknowledgements since a moment of performance.now(). */
  outageMs(sinceMs: number): number {
    return longestGap(this.acknowledgedMs, sinceMs).gapMs;
  }
}
