// Queries the PostgreSQL servers for the replication topology, so that the verdict does not depend on what the agents report.
import { openSession, type Session, type SqlTarget } from '../local/writer/session.ts';

export interface Topology {
  /** The servers that accept writes. More than one means split brain. */
  readonly primaries: readonly string[];
  /** The members that stream from the primary. */
  readonly streaming: readonly string[];
  /** The primary has a synchronous standby. In quorum mode, a second replica must count too if there is one. */
  readonly isSynchronous: boolean;
}

interface ServerAnswer {
  readonly inRecovery: boolean;
  readonly streaming: readonly string[];
  readonly isSynchronous: boolean;
}

interface Row {
  readonly in_recovery: boolean;
  readonly streaming: string[];
  readonly synchronous: boolean;
}

const QUERY_TIMEOUT_MS = 1_000;
const QUERY = `SELECT pg_is_in_recovery() AS in_recovery,
  ARRAY(SELECT application_name::text FROM pg_stat_replication WHERE state = 'streaming') AS streaming,
  EXISTS (SELECT FROM pg_stat_replication WHERE sync_state = 'sync')
    OR (SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum') >= $1 AS synchronous`;

/** Keeps one connection to each server for repeated queries. */
export class TopologyWatch {
  readonly #servers: readonly SqlTarget[];
  readonly #sessions = new Map<string, Session>();

  constructor(servers: readonly SqlTarget[]) {
    this.#servers = servers;
  }

  async query(): Promise<Topology> {
    const answers = await Promise.all(this.#servers.map((server) => this.#ask(server)));
    const writable = this.#servers.flatMap(({ name }, index) => {
      const answer = answers[index];
      return answer === undefined || answer.inRecovery ? [] : [{ name, ...answer }];
    });
    const only = writable.length === 1 ? writable[0] : undefined;
    return {
      primaries: writable.map(({ name }) => name),
      streaming: only?.streaming ?? [],
      isSynchronous: only?.isSynchronous ?? false,
    };
  }

  close(): void {
    for (const session of this.#sessions.values()) session.close();
    this.#sessions.clear();
  }

  async #ask(server: SqlTarget): Promise<ServerAnswer | undefined> {
    const session = this.#sessions.get(server.name) ?? (await openSession(server, QUERY_TIMEOUT_MS));
    if (session === undefined) return undefined;
    this.#sessions.set(server.name, session);
    try {
      const row = (await session.client.query<Row>(QUERY, [this.#servers.length > 2 ? 2 : 1])).rows[0];
      if (row === undefined) return undefined;
      return { inRecovery: row.in_recovery, streaming: row.streaming, isSynchronous: row.synchronous };
    } catch {
      this.#sessions.delete(server.name);
      session.close();
      return undefined;
    }
  }
}
