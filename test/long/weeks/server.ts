// A model of the primary, its PgBouncer and the sampler. Applications say what they do in a slice, and it returns what would be recorded.
// recordings.test.ts compares it with the real ones.
import { detailKey } from '../../../src/features/history/details.ts';
import { errorKindOf } from '../../../src/features/history/error-kinds.ts';
import type { ApplicationActivity } from '../../../src/features/history/record/application-work.ts';
import { refusalKey, refusalReason } from '../../../src/features/history/refusals.ts';
import { total } from '../../../src/features/history/series.ts';
import { SLICE_MS } from '../../../src/features/history/tiers.ts';
import type { Slice } from '../../../src/features/history/usage.ts';
import { safeErrorText } from '../../../src/features/health/facts/safe-error-text.ts';
import { type Dice, MINUTE, SLICE_S } from './dice.ts';

const DATABASE = 'shop';
/** The sampler reads only the end of a flooded log. */
const LOG_ENTRIES_MAX = 300;
/** What makes the sampler take a slice for a busy one. */
const BUSY = { calls: 30, transactions: 500 };
const SAMPLE_MS = 1_000;
/** A session is also active while its statement is parsed, planned and committed. */
const OVERHEAD_MS = 0.2;

export interface Statement {
  readonly user: string;
  readonly text: string;
}

/** What sessions do that finish no statement. `Old` ones have been running for over 20 s. */
export type Wait = 'Lock' | 'Old' | 'Sleep';

export interface Refused {
  readonly user: string;
  readonly address: string;
  readonly cause: 'password' | 'unknown user' | 'no TLS' | 'startup option';
  readonly isDirect?: boolean;
}

type Sums = Record<string, number>;

function add(sums: Sums, name: string, value: number): void {
  if (value > 0) sums[name] = (sums[name] ?? 0) + value;
}

export class Server {
  /** A user whose sessions have all ended, and who cannot log in again. */
  lockedOut: string | undefined;
  readonly #dice: Dice;
  /** pg_stat_statements. */
  #totals: Sums = {};
  #unread = nothingUnread();
  #callRates: Sums = {};
  #calmFor = 0;
  #now = emptySlice();

  constructor(dice: Dice) {
    this.#dice = dice;
  }

  /** A new primary has not run the old one's statements. */
  failOver(): void {
    this.#totals = {};
  }

  callsOf(text: string): number {
    return this.#totals[text] ?? 0;
  }

  run(statement: Statement, calls: number, meanMs: number): void {
    if (calls === 0 || statement.user === this.lockedOut) return;
    const sampledMs = this.#sampled(calls * (meanMs + OVERHEAD_MS), meanMs);
    this.#finish(statement, calls, meanMs);
    this.#addSessions(statement, 'CPU', sampledMs);
    add(this.#now.counts, 'request_ms', sampledMs);
  }

  /** Calls that spend their time in pg_sleep. */
  sleep(statement: Statement, calls: number, sessions: number, meanMs: number): void {
    if (statement.user === this.lockedOut) return;
    this.#finish(statement, calls, meanMs);
    this.hang(statement, sessions, 'Sleep');
  }

  hang(statement: Statement, sessions: number, wait: Wait): void {
    if (statement.user === this.lockedOut) return;
    const ms = sessions * SLICE_MS;
    const { counts, events, asleep } = this.#now;
    this.#addSessions(statement, { Lock: 'Lock', Old: 'CPU', Sleep: 'Other' }[wait], ms);
    if (wait === 'Sleep') add(events, 'Timeout:PgSleep', ms);
    if (wait === 'Sleep') add(asleep, `\t${applicationOf(statement.user)}`, ms);
    if (wait === 'Lock') for (const name of ['request_ms', 'blocked_ms']) add(counts, name, ms);
  }

  /** `message` is PostgreSQL's. */
  fail({ user, text }: Statement, count: number, message: string): void {
    if (count === 0 || user === this.lockedOut) return;
    const { counts, errors, messages, failures, users } = this.#now;
    const kind = errorKindOf(message);
    const shown = safeErrorText(message);
    const logged = Math.min(count, LOG_ENTRIES_MAX);
    for (const name of ['transactions', 'rollbacks']) add(counts, name, count);
    add(errors, kind, logged);
    if (shown !== undefined) add(messages, detailKey(kind, shown), logged);
    users.add(applicationOf(user));
    failures.push({ key: text, text, database: DATABASE, kind, message: shown ?? '', count: logged, isMixed: false });
  }

  refuse(refused: Refused, count: number): void {
    if (count === 0) return;
    const { user, address, cause, isDirect } = refused;
    const logged = Math.min(count, LOG_ENTRIES_MAX);
    if (isDirect !== true) {
      this.#now.poolLog.push([poolerLine(refused), logged]);
      return;
    }
    const reason = refusalReason(cause === 'no TLS' ? 'no pg_hba.conf entry' : 'password authentication failed') ?? '';
    add(this.#now.refusals, refusalKey({ user, database: DATABASE, address, reason, pooler: '' }), logged);
  }

  /** Ends the slice. `readPoolLog` is the router's reader. */
  record(at: number, readPoolLog: (line: string) => Readonly<Sums>): { slice: Slice; activity: ApplicationActivity } {
    const { sampled, users, poolLog, refusals, messages, failures, waits, counts, errors } = this.#now;
    const { events, active, asleep } = this.#now;
    this.#now = emptySlice();
    for (const [line, count] of poolLog) for (const key of Object.keys(readPoolLog(line))) add(refusals, key, count);
    for (const count of Object.values(refusals)) add(errors, 'login', count);
    if (sampled.size > 0 || total(errors) > 0 || (counts['transactions'] ?? 0) > BUSY.transactions) this.#calmFor = 0;
    const counted = this.#readStatements(counts);
    const queries = [...new Set([...counted.keys(), ...sampled.keys()])].map((key) => {
      const { calls = 0, ms = 0 } = counted.get(key) ?? {};
      return { key, calls, ms, rows: 0, waits: sampled.get(key) };
    });
    const work = { ...this.#callRates };
    for (const key of users) work[key] = Math.max(work[key] ?? 0, 1 / SLICE_S);
    for (const failure of failures) failure.isMixed = counted.has(failure.key);
    const details = { counts, errors, events, active, asleep };
    return {
      slice: {
        at,
        charts: { at },
        queries,
        waits,
        details,
        is_leader: true,
        cores: 4,
        sampled_ms: SLICE_MS,
        statement_ms: 0,
        standbys: {},
        blockers: [],
      },
      activity: { work, refusals, messages, statements: { failures, callsOf: (key) => this.callsOf(key) } },
    };
  }

  /** The sampler reads a calm server's pg_stat_statements only once a minute. Until then, the last rates stand for the work. */
  #readStatements(counts: Sums): Unread['queries'] {
    const { queries, calls, slices } = this.#unread;
    this.#calmFor += 1;
    this.#unread.slices += 1;
    if (this.#calmFor > MINUTE && slices < MINUTE) return new Map();
    this.#unread = nothingUnread();
    this.#callRates = {};
    for (const [key, count] of Object.entries(calls)) this.#callRates[key] = count / slices / SLICE_S;
    for (const [text, query] of queries) add(this.#totals, text, query.calls);
    counts['calls'] = total(calls);
    counts['calls_ms'] = slices * SLICE_MS;
    if (total(calls) >= BUSY.calls) this.#calmFor = 0;
    return queries;
  }

  /** A sample finds a short call or not, and stands for a second. */
  #sampled(ms: number, meanMs: number): number {
    return meanMs >= SAMPLE_MS ? ms : SAMPLE_MS * this.#dice.events(ms / SAMPLE_MS);
  }

  #finish({ user, text }: Statement, calls: number, meanMs: number): void {
    if (calls === 0) return;
    const { queries } = this.#unread;
    const key = applicationOf(user);
    const before = queries.get(text) ?? { calls: 0, ms: 0 };
    queries.set(text, { calls: before.calls + calls, ms: before.ms + calls * meanMs });
    add(this.#unread.calls, key, calls);
    add(this.#now.counts, 'transactions', calls);
    this.#now.users.add(key);
  }

  #addSessions({ user, text }: Statement, wait: string, ms: number): void {
    if (ms === 0) return;
    const { sampled, waits, counts, active, users } = this.#now;
    const own = sampled.get(text) ?? {};
    sampled.set(text, own);
    for (const each of [own, waits]) add(each, wait, ms);
    add(counts, 'client_ms', ms);
    add(active, `\t${applicationOf(user)}`, ms);
    users.add(applicationOf(user));
  }
}

function applicationOf(user: string): string {
  return `${user}\t${DATABASE}`;
}

/** What has been added to pg_stat_statements since the last reading. */
function nothingUnread() {
  return { slices: 1, queries: new Map<string, { calls: number; ms: number }>(), calls: {} as Sums };
}
type Unread = ReturnType<typeof nothingUnread>;
type Failure = NonNullable<ApplicationActivity['statements']>['failures'][number];

function emptySlice() {
  const sums = (): Sums => ({});
  return {
    /** The waits of each statement. */
    sampled: new Map<string, Sums>(),
    counts: { ms: SLICE_MS } as Sums,
    waits: sums(),
    events: sums(),
    active: sums(),
    asleep: sums(),
    errors: sums(),
    messages: sums(),
    refusals: sums(),
    /** The applications whose sessions have worked. */
    users: new Set<string>(),
    failures: [] as (Omit<Failure, 'isMixed'> & { isMixed: boolean })[],
    poolLog: [] as (readonly [line: string, count: number])[],
  };
}

/** As PgBouncer 1.18 logs it. */
function poolerLine({ user, address, cause }: Refused): string {
  const [names, message] = {
    password: [`${DATABASE}/${user}`, 'SASL authentication failed'],
    'unknown user': [`${DATABASE}/(nouser)`, 'no such user'],
    'no TLS': ['(nodb)/(nouser)', 'SSL required'],
    'startup option': ['(nodb)/(nouser)', 'unsupported startup parameter: options'],
  }[cause];
  return `2026-05-04 03:00:00.000 UTC [7] WARNING C-0x55d0: ${names}@${address}:4711 pooler error: ${message}\n`;
}
