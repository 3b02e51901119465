import { join } from 'node:path';
import type { ServerTrouble, ServerTroubleKind } from '../../../core/model/healing.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { OneAtATime } from '../../../system/one-at-a-time.ts';
import type { Binaries } from '../../access/programs/binaries.ts';
import type { DirectoryFacts } from '../../disk/protocol.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { collectorFile, LogTail } from '../../access/logs/log-files.ts';
import { type LogMessage, messagesIn } from '../../access/logs/log-messages.ts';
import { loadTranslations, Translations } from '../../access/logs/translations.ts';

const TEXT_MAX = 300;
/** The patterns are slow on a long text, and only a client's text is longer. */
const SEARCHED_MAX = 1_000;

/** The first match wins, so patterns that name a cause come before those that name only a symptom. */
const PATTERNS: readonly (readonly [ServerTroubleKind, RegExp])[] = [
  ['walRemoved', /requested WAL segment \S+ has already been removed|can no longer get changes from replication slot/],
  ['walRemoved', /cannot read from (?:physical )?replication slot|this slot has been invalidated/],
  ['diverged', /new timeline \d+ forked off current database system timeline \d+ before current recovery point/],
  ['diverged', /requested timeline \d+ is not a child of this server's history/],
  ['diverged', /highest timeline \d+ of the primary is behind recovery timeline/],
  ['diverged', /requested starting point .* is not in this server's history/],
  ['ahead', /is ahead of the WAL flush position of this server/],
  ['foreign', /database system identifier differs between/],
  // The file name is the same in every language.
  ['receiverLibrary', /\/libpqwalreceiver\.so\b/],
  ['credentials', /password authentication failed|no password supplied|no pg_hba\.conf entry/],
  ['credentials', /could not connect to the primary server.*role ".*" does not exist/],
  ['credentials', /must be superuser or replication role|permission denied to start WAL sender/],
  ['slotMissing', /replication slot ".*" does not exist/],
  ['slotBusy', /replication slot ".*" is active for PID/],
  ['noSpace', /could not write to (?:log |WAL )?(?:file|segment) .*(?:No space left on device|Disk quota exceeded)/],
  ['lockTable', /^out of shared memory$/],
  ['unreachable', /could not connect to the primary server/],
  ['broken', /could not locate a valid checkpoint record|invalid primary checkpoint record/],
  ['broken', /WAL ends before (?:consistent recovery point|end of online backup)/],
  [
    'settings',
    /configuration file ".*" contains errors|unrecognized configuration parameter|invalid value for parameter/,
  ],
  ['settings', /recovery aborted because of insufficient parameter settings|insufficient parameter settings/],
];

const WAL_ARRIVES = /restored log file "[0-9A-F]{24}"|started streaming WAL/;
/** ERROR is excluded: it concerns a client's statement, or a standby that streams from this server. */
const SEVERITIES = /(?:LOG|FATAL|PANIC|WARNING|DETAIL)$/;
const ENGLISH_LABELS =
  /(?:LOG|FATAL|PANIC|WARNING|DETAIL|ERROR|HINT|STATEMENT|CONTEXT|LOCATION|NOTICE|INFO|DEBUG|QUERY)$/;
/** Statement logging quotes whatever clients send. */
const QUOTES_STATEMENT = /^(?:duration: .*?)?(?:statement|execute [^:]*): /;
/** A message that was translated back has 0 for each argument. */
const TRANSLATED_WAL_ARRIVES = /^restored log file "0"|started streaming WAL/;

/** Classifies a log message that explains why the server does not stream or start. Returns undefined for any other. */
export function troubleFrom(message: LogMessage, translations = new Translations()): ServerTrouble | undefined {
  // The number differs with each attempt, which would make the same trouble look new.
  const text = message.text
    .slice(0, SEARCHED_MAX)
    .replace(/xlogtemp\.\d+/, 'xlogtemp')
    .replaceAll(/\s+/g, (space) => (space.includes('\n') ? ' ' : space))
    .trim();
  if (QUOTES_STATEMENT.test(text) || !SEVERITIES.test(translations.severity(message.severity))) return undefined;
  const forms = [text, ...translations.english(text)];
  const kind = PATTERNS.find(([, pattern]) => forms.some((form) => pattern.test(form)))?.[0];
  return kind === undefined ? undefined : { kind, text: text.slice(0, TEXT_MAX) };
}

/** Follows the server's logs while something is wrong. Messages from before the first call are ignored. */
export class TroubleReader {
  readonly #stderrPath: string;
  readonly #dataDir: string;
  readonly #binaries: () => Binaries | undefined;
  readonly #looks = new OneAtATime();
  readonly #stderr = new LogTail();
  readonly #collected = new LogTail();
  #translations: Translations | undefined;
  #last: ServerTrouble | undefined;
  #postmasterPid: number | undefined;

  constructor(
    { stateDir, dataDir }: Pick<PostgresOptions, 'stateDir' | 'dataDir'>,
    binaries: () => Binaries | undefined,
  ) {
    this.#stderrPath = join(stateDir, 'postgres.log');
    this.#dataDir = dataDir;
    this.#binaries = binaries;
  }

  /** The last problem in the log. Returns the previous result if the disk does not respond in time. */
  async look(deadline: Deadline): Promise<ServerTrouble | undefined> {
    await this.#looks.run(() => this.#readOn(), deadline);
    return this.#last;
  }

  /** Like `look`, but a library error ends with its postmaster. A new one that has it too keeps logging it. */
  async lookAt(postmasterPid: number | undefined, deadline: Deadline): Promise<ServerTrouble | undefined> {
    await this.look(deadline);
    if (postmasterPid !== this.#postmasterPid && this.#last?.kind === 'receiverLibrary') this.#last = undefined;
    this.#postmasterPid = postmasterPid;
    return this.#last;
  }

  /** Like `look`, but only after a problem was found. The log of a healthy server is not read. */
  async lookAgain(deadline: Deadline): Promise<ServerTrouble | undefined> {
    return this.#last === undefined ? undefined : this.look(deadline);
  }

  /**
   * Discards everything logged so far, because the server is healthy or its data has been replaced. With `facts` that
   * were just read, it needs no disk access unless the logging collector is on.
   */
  async forget(deadline: Deadline, facts?: Pick<DirectoryFacts, 'hasLogList' | 'logBytes'>): Promise<void> {
    this.#last = undefined;
    if (facts?.logBytes !== undefined && !facts.hasLogList && !this.#looks.isBusy) {
      this.#stderr.skipTo(this.#stderrPath, facts.logBytes);
      this.#collected.skipTo(undefined, 0);
      return;
    }
    await this.#looks.run(async () => {
      await this.#stderr.skip(this.#stderrPath);
      await this.#collected.skip(facts?.hasLogList === false ? undefined : (await collectorFile(this.#dataDir))?.path);
      this.#last = undefined;
    }, deadline);
  }

  async #readOn(): Promise<void> {
    const file = await collectorFile(this.#dataDir);
    const messages = [
      ...messagesIn(await this.#stderr.next(this.#stderrPath), 'stderr'),
      ...messagesIn(await this.#collected.next(file?.path), file?.format ?? 'stderr'),
    ];
    const translations = await this.#translationsFor(messages);
    for (const message of messages) {
      if (this.#last?.kind === 'walRemoved' && showsWalArriving(message, translations)) this.#last = undefined;
      this.#last = troubleFrom(message, translations) ?? this.#last;
    }
  }

  /** The catalogs take time to read, so that waits for the first sign of another language. */
  async #translationsFor(messages: readonly LogMessage[]): Promise<Translations | undefined> {
    const binaries = this.#binaries();
    if (binaries !== undefined && !messages.every((message) => looksEnglish(message)))
      this.#translations ??= await loadTranslations(binaries, isKnownMessage);
    return this.#translations;
  }
}

/** A message may quote the upstream's, with its severity. */
function looksEnglish({ severity, text }: LogMessage): boolean {
  const labels = [severity, ...(text.match(/(?<![A-Z])[A-Z]+(?=: {2})/g) ?? [])];
  return labels.every((label) => ENGLISH_LABELS.test(label)) && /^[ -~\s]*$/.test(text);
}

function showsWalArriving({ text }: LogMessage, translations: Translations | undefined): boolean {
  if (WAL_ARRIVES.test(text)) return true;
  const forms = translations?.english(text.slice(0, SEARCHED_MAX)) ?? [];
  return !text.includes('.history') && forms.some((form) => TRANSLATED_WAL_ARRIVES.test(form));
}

function isKnownMessage(english: string): boolean {
  return TRANSLATED_WAL_ARRIVES.test(english) || PATTERNS.some(([, pattern]) => pattern.test(english));
}
