import { open, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { ServerTrouble, ServerTroubleKind } from '../../core/model/healing.ts';
import type { Deadline } from '../../system/deadline.ts';
import { OneAtATime } from '../../system/one-at-a-time.ts';
import type { PostgresOptions } from '../options.ts';

/** Of what was written since the last look, so much of its end is read. */
const READ_BYTES_MAX = 65_536;
const TEXT_MAX = 300;

/** In the order in which they are asked: what names its cause goes before what only names what failed. */
const SIGNS: readonly (readonly [ServerTroubleKind, RegExp])[] = [
  ['walRemoved', /requested WAL segment \S+ has already been removed|can no longer get changes from replication slot/],
  ['walRemoved', /cannot read from (?:physical )?replication slot|this slot has been invalidated/],
  ['diverged', /new timeline \d+ forked off current database system timeline \d+ before current recovery point/],
  ['diverged', /requested timeline \d+ is not a child of this server's history/],
  ['diverged', /highest timeline \d+ of the primary is behind recovery timeline/],
  ['diverged', /requested starting point .* is not in this server's history/],
  ['ahead', /is ahead of the WAL flush position of this server/],
  ['foreign', /database system identifier differs between/],
  ['credentials', /password authentication failed|no password supplied|no pg_hba\.conf entry/],
  ['credentials', /could not connect to the primary server.*role ".*" does not exist/],
  ['credentials', /must be superuser or replication role|permission denied to start WAL sender/],
  ['slotMissing', /replication slot ".*" does not exist/],
  ['slotBusy', /replication slot ".*" is active for PID/],
  ['noSpace', /could not write to (?:log |WAL )?(?:file|segment) .*(?:No space left on device|Disk quota exceeded)/],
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

/** What a line of the server's log says about why it does not follow or come up; undefined: nothing of that kind. */
export function troubleFromLine(line: string): ServerTrouble | undefined {
  const match = /^.*?\b(?:LOG|FATAL|ERROR|PANIC|WARNING|DETAIL):\s+(.*)$/.exec(line);
  // The number is another with each try, and what reads differently is told again.
  const text = (match?.[1] ?? '').trim().replace(/xlogtemp\.\d+/, 'xlogtemp');
  if (text === '') return undefined;
  const kind = SIGNS.find(([, pattern]) => pattern.test(text))?.[0];
  return kind === undefined ? undefined : { kind, text: text.slice(0, TEXT_MAX) };
}

/** Follows the end of the server's log while something is wrong. What was there before the first look is another story. */
export class TroubleReader {
  readonly #path: string;
  readonly #looks = new OneAtATime();
  #offset: number | undefined;
  #last: ServerTrouble | undefined;

  constructor({ stateDir }: Pick<PostgresOptions, 'stateDir'>) {
    this.#path = join(stateDir, 'postgres.log');
  }

  /** What it last said, as far as its disk answers in time. */
  async look(deadline: Deadline): Promise<ServerTrouble | undefined> {
    await this.#looks.run(() => this.#readOn(), deadline);
    return this.#last;
  }

  /** The same where it has said anything; the log of a server that is well is not read. */
  async lookAgain(deadline: Deadline): Promise<ServerTrouble | undefined> {
    return this.#last === undefined ? undefined : this.look(deadline);
  }

  /** All is well, or the data are others: what it said counts no more. */
  async forget(deadline: Deadline): Promise<void> {
    this.#last = undefined;
    await this.#looks.run(async () => {
      this.#offset = await this.#size();
      this.#last = undefined;
    }, deadline);
  }

  async #readOn(): Promise<void> {
    const size = await this.#size();
    const from = this.#offset ?? size;
    this.#offset = size;
    if (from === size) return;
    // Shorter than before: another file took its place.
    const text = await this.#read(from > size ? 0 : from, size);
    for (const line of text.split('\n')) {
      if (this.#last?.kind === 'walRemoved' && WAL_ARRIVES.test(line)) this.#last = undefined;
      this.#last = troubleFromLine(line) ?? this.#last;
    }
  }

  async #size(): Promise<number> {
    return stat(this.#path).then(
      (found) => found.size,
      () => 0,
    );
  }

  async #read(from: number, to: number): Promise<string> {
    const begin = Math.max(from, to - READ_BYTES_MAX);
    try {
      const file = await open(this.#path, 'r');
      try {
        const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(to - begin), position: begin });
        return buffer.toString('utf8', 0, bytesRead);
      } finally {
        await file.close();
      }
    } catch {
      return '';
    }
  }
}
