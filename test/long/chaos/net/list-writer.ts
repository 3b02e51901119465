import { setTimeout as sleep } from 'node:timers/promises';
import { ClientLoop } from '../../../../src/local/writer/client-loop.ts';
import { connectToPrimary, type Session, type SqlTarget } from '../../../../src/local/writer/session.ts';
import type { ListTransaction } from '../checks/list-check.ts';

const PACE_MS = 40;
export const LISTS = 3;

/** Appends numbers to lists that the others append to as well, and reads another list in the same transaction. */
export class ListWriter extends ClientLoop {
  readonly committed: ListTransaction[] = [];
  readonly #target: SqlTarget;
  readonly #keys: readonly number[];
  readonly #nextId: () => number;

  /** `keys`: which lists. */
  constructor(target: SqlTarget, keys: readonly number[], nextId: () => number) {
    super();
    this.#target = target;
    this.#keys = keys;
    this.#nextId = nextId;
  }

  protected connect(signal: AbortSignal): Promise<Session | undefined> {
    return connectToPrimary([this.#target], signal);
  }

  protected async step({ client }: Session): Promise<void> {
    await sleep(PACE_MS);
    const item = this.#nextId();
    const key = this.#keys[item % this.#keys.length] ?? 0;
    const other = this.#keys[(item + 1) % this.#keys.length] ?? 0;
    const sentMs = performance.now();
    await client.query('begin');
    const appended = await client.query<{ items: number[] }>(
      'update lists set items = items || $2::int where key = $1 returning items',
      [key, item],
    );
    const read = await client.query<{ items: number[] }>('select items from lists where key = $1', [other]);
    const { command } = await client.query('commit');
    // COMMIT of a failed transaction returns ROLLBACK.
    if (command !== 'COMMIT') return;
    this.committed.push({
      sentMs,
      answeredMs: performance.now(),
      member: this.#target.name,
      key,
      item,
      reads: [
        { key, items: appended.rows[0]?.items ?? [] },
        { key: other, items: read.rows[0]?.items ?? [] },
      ],
    });
  }
}
