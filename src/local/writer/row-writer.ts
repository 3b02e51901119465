// Inserts numbered rows and records each acknowledged one in a ledger.
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, escapeIdentifier } from 'pg';
import { holdsWithin } from '../wait.ts';
import { ClientLoop } from './client-loop.ts';
import type { IdRange, Ledger, LedgerEntry } from './ledger.ts';
import { missingRows } from './missing-rows.ts';
import { connectToPrimary, type Session, type SqlTarget } from './session.ts';

export interface RowTable {
  readonly name: string;
  /** A bigint column that holds the row's id. */
  readonly column: string;
}

export interface RowWriterOptions {
  /** With all members, the writer follows the primary. With one member, it shows when that member accepts writes. */
  readonly targets: readonly SqlTarget[];
  readonly table: RowTable;
  readonly ledger: Ledger;
  /** Identifies this writer's entries in a shared ledger. */
  readonly label?: string;
  /** The time from one insert to the next. Default: 10. */
  readonly intervalMs?: number;
  /** Abandons an insert after this time. Without it, the writer also sees an answer that comes after a thaw. */
  readonly timeoutMs?: number;
}

const VERIFY_TIMEOUT_MS = 30_000;
const VERIFY_BATCH = 10_000;

/** Lists the ids in batches, because a demo that runs for days acknowledges millions. */
function* batchesOf(ranges: readonly IdRange[]): Generator<readonly number[]> {
  const batch: number[] = [];
  for (const { from, to } of ranges)
    for (let id = from; id <= to; id += 1) {
      batch.push(id);
      if (batch.length === VERIFY_BATCH) yield batch.splice(0);
    }
  yield batch;
}

export class RowWriter extends ClientLoop {
  readonly ledger: Ledger;
  readonly #options: RowWriterOptions;
  #writesTo: string | undefined;

  constructor(options: RowWriterOptions) {
    super();
    this.ledger = options.ledger;
    this.#options = options;
  }

  /** The member that it is connected to, or undefined while it looks for the primary. */
  get writesTo(): string | undefined {
    return this.#writesTo;
  }

  override stop(): Promise<void> {
    return super.stop(this.#options.timeoutMs);
  }

  /** Waits until a row that is sent after this call is acknowledged, and `matches`. */
  async acknowledges(withinMs = 60_000, matches: (entry: LedgerEntry) => boolean = () => true): Promise<void> {
    const { entries, lastId } = this.ledger;
    let checked = entries.length;
    const hasMatch = (): boolean => {
      const fresh = entries.slice(checked);
      checked = entries.length;
      return fresh.some((entry) => entry.id > lastId && matches(entry));
    };
    if (!(await holdsWithin(hasMatch, withinMs))) throw new Error(`no write acknowledged within ${withinMs} ms`);
  }

  /** The acknowledged ids that the primary does not have. Rejects if no primary is found before the signal aborts. */
  async lost(signal: AbortSignal = AbortSignal.timeout(VERIFY_TIMEOUT_MS)): Promise<readonly number[]> {
    const { targets, table } = this.#options;
    const session = await connectToPrimary(targets, signal, VERIFY_TIMEOUT_MS);
    if (session === undefined) throw new Error('cannot check for lost rows: no member accepts writes');
    try {
      const column = escapeIdentifier(table.column);
      const text = `select ${column} as id from ${escapeIdentifier(table.name)} where ${column} = any($1::bigint[])`;
      const lost: number[] = [];
      for (const ids of batchesOf(this.ledger.ranges)) {
        const { rows } = await session.client.query<{ id: string }>(text, [ids]);
        const stored = rows.map(({ id }) => Number(id));
        lost.push(...missingRows(ids, stored));
      }
      return lost.toSorted((a, b) => a - b);
    } finally {
      session.close();
    }
  }

  protected async connect(signal: AbortSignal): Promise<Session | undefined> {
    this.#writesTo = undefined;
    const session = await connectToPrimary(this.#options.targets, signal, this.#options.timeoutMs);
    this.#writesTo = session?.target.name;
    return session;
  }

  protected async step(session: Session): Promise<void> {
    const { label = 'writer', intervalMs = 10 } = this.#options;
    const id = this.ledger.nextId();
    const sentMs = performance.now();
    const member = await this.write(session, id);
    this.ledger.acknowledge({ id, member, by: label, sentMs, atMs: performance.now() });
    await sleep(Math.max(0, sentMs + intervalMs - performance.now()));
  }

  /** Returns the member that acknowledged the row. */
  protected async write({ client, target }: Session, id: number): Promise<string> {
    await this.insert(client, id);
    return target.name;
  }

  /** The row counts as acknowledged when this resolves. */
  protected async insert(client: Client, id: number): Promise<void> {
    await client.query(this.insertText, [id]);
  }

  protected get insertText(): string {
    const { name, column } = this.#options.table;
    return `insert into ${escapeIdentifier(name)} (${escapeIdentifier(column)}) values ($1)`;
  }
}
