import type { ServerTrouble, ServerTroubleKind } from '../../../core/model/healing.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { OneAtATime } from '../../../system/one-at-a-time.ts';
import type { Binaries } from '../../access/programs/binaries.ts';
import type { DirectoryFacts } from '../../disk/protocol.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { forgeablePrefix } from '../../access/conf/log-prefix.ts';
import { collectorFile, LogTail, stderrFile } from '../../access/logs/log-files.ts';
import { type LogMessage, messagesIn } from '../../access/logs/log-messages.ts';
import { relayedMessage } from '../../access/logs/plain-line.ts';
import { loadTranslator, Translator } from '../../access/logs/translator.ts';

const TEXT_MAX = 300;
/** The patterns are slow on a long text, and only a client's text is longer. */
const SEARCHED_MAX = 1_000;

type Patterns = readonly (readonly [ServerTroubleKind, RegExp])[];

/** The WAL receiver's messages that end with the upstream's error. */
const RELAYS =
  /^(?:streaming replication receiver ".*" )?could not (?:connect to the primary server|start WAL streaming|receive .*(?:WAL stream|primary server))/;
/** The upstream's errors. Each pattern matches from the start, because a message may go on with a client's name or value. */
const UPSTREAM_PATTERNS: Patterns = [
  ['walRemoved', /^requested WAL segment \S+ has already been removed/],
  ['walRemoved', /^(?:can no longer get changes from|cannot read from(?: physical)?) replication slot/],
  ['diverged', /^requested starting point .* is not in this server's history/],
  ['ahead', /^requested starting point .* is ahead of the WAL flush position of this server/],
  ['credentials', /^(?:password authentication failed|no pg_hba\.conf entry|role ".*" does not exist)/],
  ['credentials', /^(?:must be superuser or replication role|permission denied to start WAL sender)/],
  ['slotMissing', /^replication slot ".*" does not exist/],
  ['slotBusy', /^replication slot ".*" is active for PID/],
];
/** This server's own messages, likewise from the start. The first match wins. */
const OWN_PATTERNS: Patterns = [
  ['diverged', /^new timeline \d+ forked off current database system timeline \d+ before current recovery point/],
  ['diverged', /^requested timeline \d+ is not a child of this server's history/],
  ['diverged', /^highest timeline \d+ of the primary is behind recovery timeline/],
  ['foreign', /^database system identifier differs between/],
  ['receiverLibrary', /^(?:could not load library|incompatible library|could not find function)/],
  ['noSpace', /^could not write to (?:log |WAL )?(?:file|segment) .*(?:No space left on device|Disk quota exceeded)/],
  ['lockTable', /^out of shared memory$/],
  ['unreachable', /^(?:streaming replication receiver ".*" )?could not connect to the primary server/],
  ['broken', /^(?:could not locate a valid checkpoint record|invalid primary checkpoint record)/],
  ['broken', /^WAL ends before (?:consistent recovery point|end of online backup)/],
  ['settings', /^(?:configuration file ".*" contains errors|unrecognized configuration parameter)/],
  ['settings', /^(?:invalid value for parameter|[a-z ]+ because of insufficient parameter settings)/],
];
/** These are the same in every language. */
const RECEIVER_LIBRARY = '/libpqwalreceiver.so';
const NO_PASSWORD = 'no password supplied';

const WAL_ARRIVES = /^(?:restored log file "[0-9A-F]{24}"|started streaming WAL)/;
/** ERROR is excluded: it concerns a client's statement, or a standby that streams from this server. */
const SEVERITIES = /(?:LOG|FATAL|PANIC|WARNING)$/;
const ENGLISH_LABELS =
  /(?:LOG|FATAL|PANIC|WARNING|DETAIL|ERROR|HINT|STATEMENT|CONTEXT|LOCATION|NOTICE|INFO|DEBUG|QUERY)$/;
/** A message that was translated back has x for each text. */
const TRANSLATED_WAL_ARRIVES = /^(?:restored log file "x"|started streaming WAL)/;

/** Classifies a log message that explains why the server does not stream or start. Returns undefined for any other. */
export function troubleFrom(message: LogMessage, translator = new Translator()): ServerTrouble | undefined {
  const severity = translator.severity(message.severity);
  if (!SEVERITIES.test(severity) || (message.client !== undefined && severity !== 'PANIC')) return undefined;
  const searched = message.text.slice(0, SEARCHED_MAX);
  const kind = kindOf(searched, severity, translator);
  // The number differs with each attempt, which would make the same trouble look new.
  const text = searched
    .replace(/xlogtemp\.\d+/, 'xlogtemp')
    .replaceAll(/\s+/g, (space) => (space.includes('\n') ? ' ' : space))
    .trim();
  return kind === undefined ? undefined : { kind, text: text.slice(0, TEXT_MAX) };
}

function kindOf(text: string, severity: string, translator: Translator): ServerTroubleKind | undefined {
  const matches = (part: string, pattern: RegExp): boolean =>
    [part, ...translator.samplesOf(part)].some((form) => pattern.test(form));
  const relayed = relayedMessage(text);
  if (relayed !== undefined) {
    if (severity !== 'FATAL' || !matches(text, RELAYS)) return undefined;
    const [upstreamKind] = UPSTREAM_PATTERNS.find(([, pattern]) => matches(relayed, pattern)) ?? [];
    if (upstreamKind !== undefined) return upstreamKind;
  }
  const [kind] = OWN_PATTERNS.find(([, pattern]) => matches(text, pattern)) ?? [];
  if (kind === 'receiverLibrary' && !text.includes(RECEIVER_LIBRARY)) return undefined;
  return kind === 'unreachable' && text.includes(NO_PASSWORD) ? 'credentials' : kind;
}

/** Follows the server's logs while something is wrong. Messages from before the first call are ignored. */
export class TroubleReader {
  readonly #stderrPath: string;
  readonly #dataDir: string;
  readonly #binaries: () => Binaries | undefined;
  readonly #looks = new OneAtATime();
  readonly #stderr = new LogTail();
  readonly #collected = new LogTail();
  #translator: Translator | undefined;
  #last: ServerTrouble | undefined;
  #postmasterPid: number | undefined;

  constructor(
    { stateDir, dataDir }: Pick<PostgresOptions, 'stateDir' | 'dataDir'>,
    binaries: () => Binaries | undefined,
  ) {
    this.#stderrPath = stderrFile(stateDir).path;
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
    const stderr = await this.#stderr.next(this.#stderrPath);
    const collected = await this.#collected.next(file?.path);
    if (stderr === '' && collected === '') return;
    const prefix = await forgeablePrefix(this.#dataDir);
    const messages = [
      ...messagesIn(stderr, 'stderr', prefix),
      ...messagesIn(collected, file?.format ?? 'stderr', prefix),
    ];
    const translator = await this.#translatorFor(messages);
    for (const message of messages) {
      if (this.#last?.kind === 'walRemoved' && showsWalArriving(message, translator)) this.#last = undefined;
      this.#last = troubleFrom(message, translator) ?? this.#last;
    }
  }

  /** The catalogs take time to read, so that waits for the first sign of another language. */
  async #translatorFor(messages: readonly LogMessage[]): Promise<Translator | undefined> {
    const binaries = this.#binaries();
    if (binaries !== undefined && !messages.every((message) => looksEnglish(message)))
      this.#translator ??= await loadTranslator(binaries, isKnownMessage);
    return this.#translator;
  }
}

/** A message may quote the upstream's, with its severity. */
function looksEnglish({ severity, text }: LogMessage): boolean {
  const labels = [severity, ...(text.match(/(?<![A-Z])[A-Z]+(?=: {2})/g) ?? [])];
  return labels.every((label) => ENGLISH_LABELS.test(label)) && /^[ -~\s]*$/.test(text);
}

function showsWalArriving({ text }: LogMessage, translator: Translator | undefined): boolean {
  if (WAL_ARRIVES.test(text)) return true;
  const forms = translator?.samplesOf(text.slice(0, SEARCHED_MAX)) ?? [];
  return !text.includes('.history') && forms.some((form) => TRANSLATED_WAL_ARRIVES.test(form));
}

function isKnownMessage(sample: string): boolean {
  const patterns = [...UPSTREAM_PATTERNS, ...OWN_PATTERNS].map(([, pattern]) => pattern);
  return [TRANSLATED_WAL_ARRIVES, RELAYS, ...patterns].some((pattern) => pattern.test(sample));
}
