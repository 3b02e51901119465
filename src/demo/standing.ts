// Who is primary and who streams from it, asked of the servers themselves: the demo does not take the agents' word.
import { openSession, type Session, type SqlTarget } from '../lab/writer/session.ts';

export interface Standing {
  /** Each server that would accept writes: more than one would be a split. */
  readonly primaries: readonly string[];
  /** By name of the member. */
  readonly streaming: readonly string[];
  /** Commits wait for one of them. */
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
  EXISTS (SELECT FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')) AS synchronous`;

/** Asks the same servers again and again over connections that it keeps. */
export class StandingWatch {
  readonly #servers: readonly SqlTarget[];
  readonly #sessions = new Map<string, Session>();

  constructor(servers: readonly SqlTarget[]) {
    this.#servers = servers;
  }

  async look(): Promise<Standing> {
    const answers = await Promise.all(this.#servers.map((server) => this.#ask(server)));
    const leading = this.#servers.flatMap(({ name }, index) => {
      const answer = answers[index];
      return answer === undefined || answer.inRecovery ? [] : [{ name, ...answer }];
    });
    const only = leading.length === 1 ? leading[0] : undefined;
    return {
      primaries: leading.map(({ name }) => name),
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
      const row = (await session.client.query<Row>(QUERY)).rows[0];
      if (row === undefined) return undefined;
      return { inRecovery: row.in_recovery, streaming: row.streaming, isSynchronous: row.synchronous };
    } catch {
      this.#sessions.delete(server.name);
      session.close();
      return undefined;
    }
  }
}
