// The drill's client. It is psql, so that the host list and the timeouts of the printed URL act as they do for an application.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Endpoints } from '../../client/connect/endpoints.ts';
import { recipeFor } from '../../client/connect/recipe.ts';
import type { Redacted } from '../../core/model/redacted.ts';
import { PROBE_NAME } from '../../config/features/probe.ts';
import { script } from '../remote/script.ts';
import type { Shell } from '../remote/shell.ts';
import { RunningScript } from './running-script.ts';

const TABLE = `${PROBE_NAME}.drill`;
export const DROP_TABLE_SQL = `DROP TABLE IF EXISTS ${TABLE}`;
export const RESET_TABLE_SQL = `${DROP_TABLE_SQL}; CREATE TABLE ${TABLE} (n int); GRANT INSERT ON ${TABLE} TO ${PROBE_NAME}`;
export const ROWS_SQL = `SELECT n FROM ${TABLE}`;

const PACE_MS = 20;
const LOGIN_MS = 15_000;

export interface WriterPlace {
  /** Undefined for this machine. */
  readonly shell: Shell | undefined;
  /** By default, the newest one. */
  readonly psql?: string;
  readonly url: string;
  readonly password: Redacted<string>;
}

/** Times are from `performance.now()`, when the line arrived here. */
export interface WriterLog {
  readonly commits: readonly { readonly n: number; readonly sentMs: number; readonly atMs: number }[];
  readonly sessions: readonly { readonly kind: 'connected' | 'disconnected'; readonly atMs: number }[];
}

/** The URL that setup prints, for the probe's role and database. */
export function writerUrl(endpoints: Endpoints, caFile: string): string {
  return recipeFor(endpoints, { driver: 'psql', mode: 'session', caFile, user: PROBE_NAME, database: PROBE_NAME }).text;
}

function startPsql(mode: 'login' | 'write', { shell, psql = '', url, password }: WriterPlace): RunningScript {
  return new RunningScript(shell, script('drill/writer.sh', mode, psql, url, password.reveal()));
}

/** Undefined if a login works. It writes nothing. */
export async function whyNoLogin(place: WriterPlace): Promise<string | undefined> {
  const psql = startPsql('login', place);
  const answer = await psql.expect((line) => line === 'connected' || undefined, LOGIN_MS);
  psql.close();
  return 'why' in answer ? answer.why.replace(/^\w+: line \d+: /, '') : undefined;
}

/** Commits rising numbers, one at a time, and reconnects after every error. */
export class Writer implements WriterLog {
  readonly commits: WriterLog['commits'][number][] = [];
  readonly sessions: WriterLog['sessions'][number][] = [];
  /** psql's latest error since the last commit. */
  error: string | undefined;
  hasEnded = false;
  readonly #script: RunningScript;
  #sent = { n: 0, sentMs: 0 };

  constructor(place: WriterPlace) {
    this.#script = startPsql('write', place);
    void this.#run();
  }

  hasCommittedSince(ms: number): boolean {
    return (this.commits.at(-1)?.sentMs ?? -1) >= ms;
  }

  stop(): void {
    this.#script.close();
  }

  async #run(): Promise<void> {
    let isUnconfirmed = false;
    for (let line = await this.#script.next(); line !== undefined; line = await this.#script.next()) {
      const atMs = performance.now();
      if (line === 'connected' || line === 'disconnected') this.sessions.push({ kind: line, atMs });
      else if (line === 'committed') {
        if (!isUnconfirmed) this.commits.push({ ...this.#sent, atMs });
        this.error = undefined;
        await sleep(PACE_MS);
      } else if (line.startsWith('psql:')) {
        this.error = line.replace(/^psql:(<stdin>:\d+:)? (error: )?/, '');
        // If the wait for the standby is cancelled, PostgreSQL reports success with a warning.
        isUnconfirmed = true;
      }
      if (line !== 'connected' && line !== 'committed') continue;
      isUnconfirmed = false;
      this.#insert();
    }
    this.hasEnded = true;
  }

  /** The session stays in a transaction, because the probe ends its role's idle sessions after each reload of PostgreSQL. */
  #insert(): void {
    this.#sent = { n: this.#sent.n + 1, sentMs: performance.now() };
    this.#script.send(
      String.raw`INSERT INTO ${TABLE} VALUES (${this.#sent.n}) \; COMMIT AND CHAIN \; SELECT 'committed';`,
    );
  }
}
