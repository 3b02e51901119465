// Finds the mistakes that make PostgreSQL ignore every reload: a syntax error, an unknown name, or a file that it cannot open.
import { resolve } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Concern } from '../../../core/model/fitness.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { isSameProcess } from '../../../system/process-table.ts';
import { exists } from '../../../system/write-file.ts';
import { configDirOf, confNamesOf, confPathOf, type PostgresOptions } from '../../access/base/options.ts';
import { withConnection } from '../../access/sql/sql-connection.ts';
import { localPlace } from '../../access/sql/sql-places.ts';

const EVERY_MS = 30_000;
/** The pause between checks while a reload has not taken effect, and between the repetitions of that reload. */
const SOON_MS = 1_000;
const AFTER_RELOAD_MS = 250;
const ANSWER_MS = 3_000;

/** A wrong value is an error too, but the other settings are then applied. Values are left out, because they may be secrets. */
const MISTAKES = `WITH entries AS (SELECT * FROM pg_show_all_file_settings())
  SELECT sourcefile, sourceline, name, error FROM entries
  WHERE error IS NOT NULL AND NOT EXISTS (SELECT FROM entries WHERE applied) ORDER BY seqno`;

type Mistake = Readonly<Record<'sourcefile' | 'sourceline' | 'name' | 'error', unknown>>;

export class ReloadWatch {
  readonly #options: PostgresOptions;
  readonly #signal: (postmaster: PostmasterId) => void;
  readonly #onChange: () => void;
  #postmaster: PostmasterId | undefined;
  #mistake: string | undefined;
  /** When the agent last wanted a reload, until a later check has found the files sound. */
  #wantedMs: number | undefined;
  #signalledMs = -Infinity;
  #isDeferred = false;
  #dueMs = 0;
  #isBusy = false;

  constructor(options: PostgresOptions, signal: (postmaster: PostmasterId) => void, onChange: () => void) {
    this.#options = options;
    this.#signal = signal;
    this.#onChange = onChange;
  }

  get concerns(): readonly Concern[] {
    return this.#mistake === undefined ? [] : [{ kind: 'reload', detail: this.#mistake }];
  }

  /** Signals the server. While it ignores reloads, they are combined into one a second, which still loads pg_hba.conf. */
  reload(postmaster: PostmasterId): void {
    this.expectReload(this.#mistake === undefined ? AFTER_RELOAD_MS : SOON_MS);
    this.#isDeferred = this.#mistake !== undefined && !this.#isRested();
    if (!this.#isDeferred) this.#send(postmaster);
  }

  /** For a job that signals the server itself. */
  expectReload(checkInMs: number = SOON_MS): void {
    this.#wantedMs = this.#options.clock.bootMs();
    this.#dueMs = Math.min(this.#dueMs, this.#wantedMs + checkInMs);
  }

  /** Sends a deferred reload, and starts a check, if they are due. A server that has just started has read its files. */
  consider(postmaster: PostmasterId | undefined, isAnswering: boolean): void {
    if (!isSameProcess(postmaster, this.#postmaster)) {
      this.#postmaster = postmaster;
      this.#mistake = undefined;
      this.#isDeferred = false;
      this.#dueMs = this.#options.clock.bootMs() + SOON_MS;
    }
    if (postmaster === undefined) return;
    if (this.#isDeferred && this.#isRested()) this.#sendDeferred(postmaster);
    if (isAnswering && !this.#isBusy && this.#options.clock.bootMs() >= this.#dueMs) void this.check(postmaster);
  }

  /** Never rejects. */
  async check(postmaster: PostmasterId): Promise<void> {
    const { clock, note } = this.#options;
    const startedMs = clock.bootMs();
    this.#isBusy = true;
    let hasAnswered = false;
    try {
      const mistake = await firstMistake(this.#options);
      hasAnswered = true;
      if (isSameProcess(postmaster, this.#postmaster)) this.#noteResult(postmaster, mistake, startedMs);
    } catch (error) {
      note?.(`could not check the configuration files of PostgreSQL: ${reasonOf(error)}`, 'DEBUG');
    }
    // A server that has no connection to spare is asked often only if a mistake is known.
    const isSoon = this.#wantedMs !== undefined && (hasAnswered || this.#mistake !== undefined);
    this.#dueMs = startedMs + (isSoon ? SOON_MS : EVERY_MS);
    this.#isBusy = false;
  }

  /** Only the agent's own reload is repeated after a correction. An operator may not want to apply other edits yet. */
  #noteResult(postmaster: PostmasterId, mistake: string | undefined, startedMs: number): void {
    const before = this.#mistake;
    this.#mistake = mistake;
    const isCorrected = before !== undefined && mistake === undefined;
    if (isCorrected && this.#wantedMs !== undefined) this.#send(postmaster);
    if (mistake === undefined && (this.#wantedMs ?? 0) <= startedMs) this.#wantedMs = undefined;
    if (mistake === before) return;
    if (mistake === undefined) this.#options.note?.('the configuration files of PostgreSQL are valid again');
    else this.#options.note?.(`PostgreSQL ignores every reload until this is corrected: ${mistake}`, 'ERROR');
    this.#onChange();
  }

  #isRested(): boolean {
    return this.#options.clock.bootMs() - this.#signalledMs >= SOON_MS;
  }

  /** The server may have exited since it was seen, which must not fail the observation. */
  #sendDeferred(postmaster: PostmasterId): void {
    try {
      this.#send(postmaster);
    } catch (error) {
      this.#options.note?.(reasonOf(error), 'WARNING');
    }
  }

  #send(postmaster: PostmasterId): void {
    this.#signalledMs = this.#options.clock.bootMs();
    this.#isDeferred = false;
    this.#signal(postmaster);
  }
}

/** Uses a connection of its own, because the files may be on a disk that hangs. */
async function firstMistake(options: PostgresOptions): Promise<string | undefined> {
  const deadline = deadlineIn(options.clock, ANSWER_MS);
  const rows = await withConnection(localPlace(options), 'reload check', deadline, (sql) =>
    sql.query(MISTAKES, deadline),
  );
  const base = resolve(configDirOf(options), confNamesOf(options).base);
  // Before each reload, the agent writes the generated file again, and replaces a missing base file.
  const repaired = [resolve(confPathOf(options)), ...((await exists(base)) ? [] : [base])];
  return rows.map((row) => described(row as Mistake)).find(({ file }) => !repaired.includes(file))?.text;
}

/** PostgreSQL does not translate the errors in this view. */
function described({ sourcefile, sourceline, name, error }: Mistake): { file: string; text: string } {
  const [, unopened] = /^could not open (?:file|directory) "(.*)"/.exec(String(error)) ?? [];
  if (unopened !== undefined) return { file: unopened, text: `${unopened} cannot be opened` };
  const subject = typeof name === 'string' ? ` "${name}"` : '';
  const file = String(sourcefile);
  return { file, text: `${file}, line ${String(sourceline)}: ${String(error)}${subject}` };
}
