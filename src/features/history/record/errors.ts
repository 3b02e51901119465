// Counts the errors in PostgreSQL's log. No statistics view has them, and a refused login leaves no other trace.
// No statement is stored: a logged statement may never have been parsed, so a value in it can look like a name.
import { setTimeout as sleep } from 'node:timers/promises';
import { HOUR_MS, MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import type { Catalog } from '../../../postgres/access/logs/catalogs.ts';
import { forgeablePrefix } from '../../../postgres/access/conf/log-prefix.ts';
import { entriesIn, type LogEntry } from '../../../postgres/access/logs/log-entries.ts';
import { collectorFile, LogTail, stderrFile } from '../../../postgres/access/logs/log-files.ts';
import { Translator } from '../../../postgres/access/logs/translator.ts';
import { hasQuotedSecret } from '../../../postgres/access/sql/statement-strings.ts';
import type { LocalMember } from '../../feature.ts';
import { catalogOf, logLanguage } from '../../health/facts/log-language.ts';
import { safeErrorText } from '../../health/facts/safe-error-text.ts';
import { detailKey } from '../details.ts';
import { errorKindOf } from '../error-kinds.ts';
import type { Series } from '../model.ts';
import { agentRolesOf, isOwnEntry } from '../own-statements.ts';
import { refusalKey, refusalReason } from '../refusals.ts';
import { added } from '../series.ts';
import { withOwners } from './session-owners.ts';

const SEVERITIES = new Set(['ERROR', 'FATAL', 'PANIC']);
const ENGLISH = /^(LOG|ERROR|FATAL|PANIC|WARNING|NOTICE|INFO|DEBUG\d?)$/;
/** These only follow another error, or are part of normal work. The agents and the proxies poll a server that starts or stops. */
const IGNORED =
  /^(current transaction is aborted|canceling autovacuum task|the database system is |terminating (?!connection))|walreceiver|WAL stream|primary server|(?<!non-)replication/;
/** Without a statement, the session was idle, as those of a pool are at a switchover. */
const SESSION_ENDED = /^(terminating connection due to (administrator|idle-session)|connection to client lost)/;
/** A port scanner causes these. */
const NO_LOGIN = /frontend protocol|startup packet|unencrypted data|^canceling authentication/;
const CRASH = /^[^:]+ \(PID \d+\) was terminated by signal/;
/** The context of a message that a function has put together, perhaps from a client's value. Translations keep these words. */
const RAISED = /^[^'"\n]*PL\/pgSQL.*RAISE/;
const MESSAGE_CHARS = 300;
const READ_WAIT_MS = 500;
/** The server is asked for its language at most this often, and only while its log has entries that are not understood. */
const LANGUAGE_MS = MINUTE_MS;
/** A name in a rarer message may be a value that someone has quoted wrongly, so that message is not stored. */
const REPEATED = { count: 5, withinMs: HOUR_MS, keysMax: 1_000 };

export interface FailedStatement {
  /** As the client sent it, with its values. It must not be stored. */
  readonly statement: string;
  /** Empty if the log does not show it. */
  readonly database: string;
  readonly kind: string;
  /** From `safeErrorText`, or empty. */
  readonly message: string;
}

export interface LoggedErrors {
  /** By kind. */
  readonly errors: Series;
  /** By `refusalKey`. */
  readonly refusals: Series;
  /** The well-known messages, by `detailKey(kind, message)`. */
  readonly messages: Series;
  readonly failed: readonly FailedStatement[];
}

export class ErrorCounter {
  readonly #member: LocalMember;
  readonly #tail = new LogTail();
  readonly #found: LoggedErrors[] = [];
  #isReading = false;
  /** Undefined for English. */
  #language: { readonly sample: string; readonly translator: Translator | undefined } | undefined;
  #askedMs = -Infinity;
  #seen = { sinceMs: performance.now(), messages: new Map<string, number>() };

  constructor(member: LocalMember) {
    this.#member = member;
  }

  /** Returns when the log is read, or after `READ_WAIT_MS`, so that a slow disk cannot stop the sampling. A log that cannot be read has no errors. */
  async read(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    const reading = this.#read().finally(() => (this.#isReading = false));
    await Promise.race([reading, sleep(READ_WAIT_MS, undefined, { ref: false })]);
  }

  /** The errors that were read since the last call. `repeated` are those of the `messages` that may be stored. */
  take(): LoggedErrors & { readonly repeated: Series } {
    const found = merged(this.#found.splice(0));
    if (performance.now() - this.#seen.sinceMs > REPEATED.withinMs || this.#seen.messages.size > REPEATED.keysMax)
      this.#seen = { sinceMs: performance.now(), messages: new Map() };
    const seen = this.#seen.messages;
    const messages = Object.entries(found.messages);
    for (const [key, count] of messages) seen.set(key, (seen.get(key) ?? 0) + count);
    return {
      ...found,
      repeated: Object.fromEntries(messages.filter(([key]) => (seen.get(key) ?? 0) >= REPEATED.count)),
    };
  }

  async #read(): Promise<void> {
    const { dataDir, stateDir } = this.#member;
    const { path, format } = (await collectorFile(dataDir)) ?? stderrFile(stateDir);
    const text = await this.#tail.next(path);
    const prefix = text !== '' && format === 'stderr' ? await forgeablePrefix(dataDir) : undefined;
    const entries = withOwners(entriesIn(text, format, this.#language?.translator, prefix));
    const found = errorsIn(entries, agentRolesOf(this.#member));
    this.#found.push(found);
    // Some languages keep the English severities. The errors must not wait for an overloaded server's answer.
    if ('other' in found.errors || entries.some(({ severity }) => !ENGLISH.test(severity))) void this.#learnLanguage();
  }

  /** A server that does not answer is assumed to keep its language. Never rejects. */
  async #learnLanguage(): Promise<void> {
    if (performance.now() - this.#askedMs < LANGUAGE_MS) return;
    this.#askedMs = performance.now();
    const language = await logLanguage(this.#member).catch(() => null);
    if (language === null || language?.sample === this.#language?.sample) return;
    this.#language = language && { sample: language.sample, translator: errorTranslator(await catalogOf(language)) };
  }
}

/** It knows the messages that this file tells apart. Any other error counts without a translation. */
export function errorTranslator(catalog: Catalog | undefined): Translator | undefined {
  const isKnown = (message: string): boolean =>
    errorKindOf(message) !== 'other' ||
    [IGNORED, SESSION_ENDED, NO_LOGIN, CRASH].some((pattern) => pattern.test(message)) ||
    (refusalReason(message) ?? safeErrorText(message)) !== undefined;
  return catalog && new Translator().add(catalog, isKnown);
}

/** Counts the applications' errors, and crashes. */
export function errorsIn(entries: readonly LogEntry[], agentRoles: readonly string[]): LoggedErrors {
  return merged(entries.filter(isTrusted).map((entry) => errorIn(entry, agentRoles)));
}

function merged(all: readonly Partial<LoggedErrors>[]): LoggedErrors {
  const sumOf = (part: Exclude<keyof LoggedErrors, 'failed'>): Series => added(all.map((each) => each[part]));
  const failed = all.flatMap((each) => each.failed ?? []);
  return { errors: sumOf('errors'), refusals: sumOf('refusals'), messages: sumOf('messages'), failed };
}

function errorIn(entry: LogEntry, agentRoles: readonly string[]): Partial<LoggedErrors> {
  const message = entry.text.slice(0, MESSAGE_CHARS).replace(/ at character \d+$/, '');
  const isRaised = RAISED.test(entry.context?.slice(0, MESSAGE_CHARS) ?? '');
  if (!SEVERITIES.has(entry.severity)) return !isRaised && isCrash(entry, message) ? { errors: { crash: 1 } } : {};
  if (IGNORED.test(withoutQuoted(message)) || isOwnEntry(entry, agentRoles)) return {};
  const reason = entry.severity === 'FATAL' ? refusalReason(message) : undefined;
  if (reason !== undefined) return { errors: { login: 1 }, refusals: { [refusalIn(entry, reason)]: 1 } };
  return hadNoRequest(entry, message) ? {} : failedRequest(entry, isRaised ? '' : message);
}

/** A stranger can cause a refusal anyway. Refusals are short, so with some prefixes two in a row look like one forged line. */
function isTrusted({ severity, text, mayBeForged = false }: LogEntry): boolean {
  if (!mayBeForged) return true;
  const message = text.slice(0, MESSAGE_CHARS);
  return severity === 'FATAL' && (refusalReason(message) !== undefined || errorKindOf(message) === 'connections');
}

/** Empties the quoted names and values, which a client chooses. A value after a colon can itself contain quotes. */
function withoutQuoted(message: string): string {
  return message.replace(/(: |at or near )".*/s, '$1""').replaceAll(/"[^"]*("|$)/g, '""');
}

function failedRequest({ statement, database = '' }: LogEntry, message: string): Partial<LoggedErrors> {
  // PostgreSQL takes a password in double quotes for a column.
  const [, column] = /^column "(.*)" does not exist/.exec(message) ?? [];
  const isSecret = column !== undefined && hasQuotedSecret(statement ?? '', column);
  const kind = errorKindOf(message);
  const text = isSecret ? undefined : safeErrorText(message);
  return {
    errors: { [kind]: 1 },
    messages: text === undefined ? {} : { [detailKey(kind, text)]: 1 },
    failed: statement === undefined ? [] : [{ statement, database, kind, message: text ?? '' }],
  };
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

/** An unknown error without a client or a statement comes from a background process, such as the WAL receiver. */
function hadNoRequest({ user, client, statement }: LogEntry, message: string): boolean {
  if (statement !== undefined) return statement.startsWith('START_REPLICATION');
  const isSession = user !== undefined || (client !== undefined && !NO_LOGIN.test(message));
  return SESSION_ENDED.test(message) || (!isSession && errorKindOf(message) === 'other');
}

function isCrash({ severity, client }: LogEntry, message: string): boolean {
  return severity === 'LOG' && client === undefined && message.includes('(PID') && CRASH.test(message);
}
