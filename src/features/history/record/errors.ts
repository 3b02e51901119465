// Counts the errors in PostgreSQL's log. No statistics view has them, and a refused login leaves no other trace.
// No text is kept: a logged statement may never have been parsed, so a value in it can look like a name.
import { join } from 'node:path';
import { collectorFile, LogTail } from '../../../postgres/access/logs/log-files.ts';
import type { LocalMember } from '../../feature.ts';
import { errorKindOf } from '../error-kinds.ts';
import type { Series } from '../model.ts';
import { isOwnEntry } from '../own-statements.ts';
import { added } from '../series.ts';
import { entriesIn, type LogEntry } from './log-entries.ts';

const SEVERITIES = new Set(['ERROR', 'FATAL', 'PANIC']);
/** These only follow another error, or are part of normal work. The agents and the proxies poll a server that starts or stops. */
const IGNORED =
  /^(current transaction is aborted|canceling autovacuum task|the database system is |terminating (?!connection))|walreceiver|WAL stream|primary server|(?<!non-)replication/;
/** Without a statement, the session was idle, as those of a pool are at a switchover. */
const SESSION_ENDED = /^(terminating connection due to (administrator|idle-session)|connection to client lost)/;
const MESSAGE_CHARS = 300;

export class ErrorCounter {
  readonly #member: LocalMember;
  readonly #tail = new LogTail();
  readonly #found: Series[] = [];
  #isReading = false;

  constructor(member: LocalMember) {
    this.#member = member;
  }

  /** Reads in the background, so that sampling never waits for the disk. A log that cannot be read has no errors. */
  read(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    void this.#read().finally(() => (this.#isReading = false));
  }

  /** The errors that were read since the last call. */
  take(): Series {
    return added(this.#found.splice(0));
  }

  async #read(): Promise<void> {
    const { dataDir, stateDir } = this.#member;
    const { path, format } = (await collectorFile(dataDir)) ?? {
      path: join(stateDir, 'postgres.log'),
      format: 'stderr',
    };
    const text = await this.#tail.next(path);
    const { superuser, replication, rewind } = this.#member.config().postgresql;
    const roles = [superuser, replication, rewind].flatMap((login) => login?.username ?? []);
    this.#found.push(errorsIn(entriesIn(text, format), roles));
  }
}

/** The number of the applications' errors, and of crashes, by kind. */
export function errorsIn(entries: readonly LogEntry[], agentRoles: readonly string[]): Series {
  return added(
    entries.flatMap((entry) => {
      const message = entry.text.slice(0, MESSAGE_CHARS);
      if (!SEVERITIES.has(entry.severity)) return entry.severity === 'LOG' && isCrash(message) ? [{ crash: 1 }] : [];
      const isHarmless = IGNORED.test(message) || hadNoRequest(entry, message);
      return isHarmless || isOwnEntry(entry, agentRoles) ? [] : [{ [errorKindOf(message)]: 1 }];
    }),
  );
}

/** An unknown error without a user or a statement comes from a background process, such as the WAL receiver. */
function hadNoRequest({ user, statement }: LogEntry, message: string): boolean {
  if (statement !== undefined) return statement.startsWith('START_REPLICATION');
  return SESSION_ENDED.test(message) || (user === undefined && errorKindOf(message) === 'other');
}

function isCrash(message: string): boolean {
  return !message.startsWith('duration:') && errorKindOf(message) === 'crash';
}
