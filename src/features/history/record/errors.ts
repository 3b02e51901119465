// Counts the errors in PostgreSQL's log. No statistics view has them, and a refused login leaves no other trace.
// No text is stored: a logged statement may never have been parsed, so a value in it can look like a name.
import { join } from 'node:path';
import { collectorFile, LogTail } from '../../../postgres/access/logs/log-files.ts';
import type { LocalMember } from '../../feature.ts';
import { safeErrorText } from '../../health/facts/safe-error-text.ts';
import { detailKey } from '../details.ts';
import { errorKindOf, withoutQuoted } from '../error-kinds.ts';
import type { Series } from '../model.ts';
import { agentRolesOf, isOwnEntry } from '../own-statements.ts';
import { refusalKey, refusalReason } from '../refusals.ts';
import { added } from '../series.ts';
import type { ApplicationActivity } from './application-work.ts';
import { entriesIn, type LogEntry } from './log-entries.ts';

const SEVERITIES = new Set(['ERROR', 'FATAL', 'PANIC']);
/** These only follow another error, or are part of normal work. The agents and the proxies poll a server that starts or stops. */
const IGNORED =
  /^(current transaction is aborted|canceling autovacuum task|the database system is |terminating (?!connection))|walreceiver|WAL stream|primary server|(?<!non-)replication/;
/** Without a statement, the session was idle, as those of a pool are at a switchover. */
const SESSION_ENDED = /^(terminating connection due to (administrator|idle-session)|connection to client lost)/;
const MESSAGE_CHARS = 300;

interface LoggedErrors extends Omit<ApplicationActivity, 'work'> {
  /** By kind. */
  readonly errors: Series;
}

export class ErrorCounter {
  readonly #member: LocalMember;
  readonly #tail = new LogTail();
  readonly #found: LoggedErrors[] = [];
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
  take(): LoggedErrors {
    return merged(this.#found.splice(0));
  }

  async #read(): Promise<void> {
    const { dataDir, stateDir } = this.#member;
    const { path, format } = (await collectorFile(dataDir)) ?? {
      path: join(stateDir, 'postgres.log'),
      format: 'stderr',
    };
    const text = await this.#tail.next(path);
    this.#found.push(errorsIn(entriesIn(text, format), agentRolesOf(this.#member)));
  }
}

/** Counts the applications' errors, and crashes. */
export function errorsIn(entries: readonly LogEntry[], agentRoles: readonly string[]): LoggedErrors {
  return merged(entries.map((entry) => errorIn(entry, agentRoles)));
}

function merged(all: readonly Partial<LoggedErrors>[]): LoggedErrors {
  const sumOf = (part: keyof LoggedErrors): Series => added(all.map((each) => each[part]));
  return { errors: sumOf('errors'), refusals: sumOf('refusals'), messages: sumOf('messages') };
}

function errorIn(entry: LogEntry, agentRoles: readonly string[]): Partial<LoggedErrors> {
  const message = entry.text.slice(0, MESSAGE_CHARS);
  if (!SEVERITIES.has(entry.severity))
    return entry.severity === 'LOG' && isCrash(message) ? { errors: { crash: 1 } } : {};
  if (IGNORED.test(withoutQuoted(message)) || isOwnEntry(entry, agentRoles)) return {};
  const reason = entry.severity === 'FATAL' ? refusalReason(message) : undefined;
  if (reason !== undefined) return { errors: { login: 1 }, refusals: { [refusalIn(entry, reason)]: 1 } };
  if (hadNoRequest(entry, message)) return {};
  const [kind, text] = [errorKindOf(message), safeErrorText(message)];
  return { errors: { [kind]: 1 }, messages: text === undefined ? {} : { [detailKey(kind, text)]: 1 } };
}

/** The message names some of what log_line_prefix may lack. */
function refusalIn({ text, user = '', database = '', address = '' }: LogEntry, reason: string): string {
  return refusalKey({
    user: /\b(?:user|role) "([^"]*)"/.exec(text)?.[1] ?? user,
    database: /\bdatabase "([^"]*)"/.exec(text)?.[1] ?? database,
    address: /^[^"]* host "([^"]*)"/.exec(text)?.[1] ?? address,
    reason,
    pooler: '',
  });
}

/** An unknown error without a user or a statement comes from a background process, such as the WAL receiver. */
function hadNoRequest({ user, statement }: LogEntry, message: string): boolean {
  if (statement !== undefined) return statement.startsWith('START_REPLICATION');
  return SESSION_ENDED.test(message) || (user === undefined && errorKindOf(message) === 'other');
}

function isCrash(message: string): boolean {
  return message.includes('(PID') && errorKindOf(message) === 'crash';
}
