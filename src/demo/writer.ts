// The demo's client: the lab's row writer on a table that survives in a kept cluster.
import { Ledger } from '../lab/writer/ledger.ts';
import { RowWriter } from '../lab/writer/row-writer.ts';
import type { Session, SqlTarget } from '../lab/writer/session.ts';

const TABLE = { name: 'kornak_demo', column: 'number' };
const CREATE = `CREATE TABLE IF NOT EXISTS kornak_demo (number bigint PRIMARY KEY, at timestamptz NOT NULL DEFAULT now())`;

export class DemoWriter extends RowWriter {
  #hasTable = false;
  #lostCount: number | undefined;

  constructor(targets: readonly SqlTarget[]) {
    super({ targets, table: TABLE, ledger: new Ledger({ keepsHistory: false }), timeoutMs: 1_000 });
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

  async #prepareTable({ client }: Session): Promise<void> {
    await client.query(CREATE);
    const { rows } = await client.query<{ last: string }>('SELECT coalesce(max(number), 0) AS last FROM kornak_demo');
    this.ledger.continueAfter(Number(rows[0]?.last ?? 0));
    this.#hasTable = true;
  }
}
