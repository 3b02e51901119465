// Finds the clients behind PgBouncer's sessions. A pooled session belongs to one client only for the length of a transaction.
import type { askPoolClients } from '../../routing/pgbouncer/clients.ts';
import type { ServerSession } from './sessions.ts';

type Ask = (pids: readonly number[]) => ReturnType<typeof askPoolClients>;
type Read = () => Promise<readonly ServerSession[]>;

/** Shorter transactions would cause writes to etcd at every refresh of a busy server's list. */
const AGE_MIN_S = 1;
const ASKED_MAX = 200;
const KNOWN_MAX = 10_000;
const RETRY_MS = 30_000;

function transactionOf({ pid, transaction_started_at: startedAt }: ServerSession): string {
  return `${pid} ${startedAt}`;
}

export class PoolClients {
  readonly #ask: Ask;
  readonly #known = new Map<string, { readonly client: ServerSession['pool_client']; readonly untilMs: number }>();
  #lookup: Promise<void> | undefined;

  constructor(ask: Ask) {
    this.#ask = ask;
  }

  /** Adds `pool_client` where it is known. `reread` confirms that the transaction was still open when PgBouncer answered. */
  async annotate<Row extends ServerSession>(rows: readonly Row[], reread: Read): Promise<readonly Row[]> {
    // Concurrent requests share one lookup, because etcd holds one question at a time.
    await (this.#lookup ??= this.#lookUp(rows, reread).finally(() => (this.#lookup = undefined)));
    return rows.map((row) => ({ ...row, pool_client: this.#known.get(transactionOf(row))?.client }));
  }

  async #lookUp(rows: readonly ServerSession[], reread: Read): Promise<void> {
    if (this.#known.size > KNOWN_MAX) this.#known.clear();
    const wanted = rows
      .filter(
        (row) => row.backend_type === 'client backend' && !row.is_kornak && (row.transaction_seconds ?? 0) >= AGE_MIN_S,
      )
      .filter((row) => (this.#known.get(transactionOf(row))?.untilMs ?? 0) < performance.now())
      .slice(0, ASKED_MAX);
    if (wanted.length === 0) return;
    const { clients, isComplete } = await this.#ask(wanted.map(({ pid }) => pid));
    // The list is worth showing without the addresses.
    const open = new Set((clients.length === 0 ? rows : await reread().catch(() => [])).map(transactionOf));
    for (const row of wanted.filter((it) => open.has(transactionOf(it)))) {
      // A PgBouncer that also serves other servers can have the same pid twice.
      const [found, other] = clients.filter(({ pid, user }) => pid === row.pid && user === row.user);
      const client = found && !other ? { address: found.address, router: found.router } : undefined;
      this.#known.set(transactionOf(row), {
        client,
        untilMs: client || isComplete ? Infinity : performance.now() + RETRY_MS,
      });
    }
  }
}
