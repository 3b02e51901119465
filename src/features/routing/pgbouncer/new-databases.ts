// Gives PgBouncer's lookup function to databases that have an earlier release's, or none because they came from template0. It runs on the primary.
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { LocalMember } from '../../feature.ts';
import { AUTH_FUNCTION_SQL, HAS_CATALOG_LOOKUP, HAS_CURRENT_LOOKUP } from './auth-sql.ts';

/** Less than the 5 s for which DROP DATABASE and CREATE DATABASE wait for other sessions to leave. */
const VISIT_MS = 3_000;
/** A new primary knows none of its databases, and may have thousands. */
const VISITS_MAX = 20;
const ATTEMPTS = 3;
const TASK = "the check of new databases for PgBouncer's lookup function";

/** Newest first, and none in a cluster without the function. Imports and restores prepare their temporary databases themselves. */
const DATABASES = `SELECT oid::text AS id, datname::text AS name FROM pg_database
  WHERE datallowconn AND datconnlimit <> -2 AND datname !~ '^kornak_(import|dump|probe)' AND ${HAS_CATALOG_LOOKUP} ORDER BY oid DESC`;

export class NewDatabases {
  readonly #server: Pick<LocalMember, 'sql'>;
  readonly #log: (level: 'INFO' | 'WARNING', text: string) => void;
  /** By OID, because test runners reuse names. */
  #attemptsLeft = new Map<unknown, number>();

  constructor(server: Pick<LocalMember, 'sql'>, log: (level: 'INFO' | 'WARNING', text: string) => void) {
    this.#server = server;
    this.#log = log;
  }

  /** Visits a database in the round after it has appeared. Its creator has then set it up, or has dropped it again. */
  async review(): Promise<void> {
    const rows = await this.#server.sql({ timeoutMs: VISIT_MS, reusesConnection: true }, (query) => query(DATABASES));
    const due = rows.filter(({ id }) => (this.#attemptsLeft.get(id) ?? 0) > 0).slice(0, VISITS_MAX);
    this.#attemptsLeft = new Map(rows.map(({ id }) => [id, this.#attemptsLeft.get(id) ?? ATTEMPTS]));
    for (const { id, name } of due) {
      try {
        await this.#visit(String(name));
        this.#attemptsLeft.set(id, 0);
      } catch (error) {
        const left = (this.#attemptsLeft.get(id) ?? 1) - 1;
        this.#attemptsLeft.set(id, left);
        if (left === 0)
          this.#log(
            'WARNING',
            `could not prepare database ${String(name)} for PgBouncer: ${reasonOf(error)}; if pooled logins fail, run "kornakctl probe --repair"`,
          );
      }
    }
  }

  #visit(database: string): Promise<void> {
    return this.#server.sql({ timeoutMs: VISIT_MS, database, task: TASK }, async (query) => {
      if ((await query(`SELECT WHERE ${HAS_CURRENT_LOOKUP}`)).length > 0) return;
      // Waiting for a standby would keep the database in use. If a failover loses this commit, the new primary repeats it.
      await query(`SET synchronous_commit = local; ${AUTH_FUNCTION_SQL}`);
      this.#log('INFO', `installed PgBouncer's current lookup function in database ${database}`);
    });
  }
}
