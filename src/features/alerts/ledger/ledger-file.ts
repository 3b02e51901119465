import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { ALERTS_ERRORS } from '../../../errors/features/alerts.ts';
import { problemFields } from '../../../errors/problem.ts';
import type { Log } from '../../../ports/log.ts';
import { storedFile } from '../../../system/stored-file.ts';
import { EMPTY_LEDGER, LEDGER, type Ledger } from './ledger.ts';

const FILE = storedFile({ version: 1, schema: LEDGER, ifUnreadable: 'throw' });

/** This member's copy of the ledger. It is written in the background, because a full or hung disk must not stop alerts. */
export class LedgerFile {
  readonly #path: string;
  readonly #log: Log;
  #ledger = EMPTY_LEDGER;
  #saved = EMPTY_LEDGER;
  #writing: Promise<void> | undefined;
  #hasFailed = false;

  constructor(dir: string, log: Log) {
    this.#path = join(dir, 'ledger.json');
    this.#log = log;
  }

  /** Starts empty if the file is unusable. The other members have copies. */
  async load(): Promise<void> {
    try {
      const stored = await FILE.read(this.#path);
      if (stored !== undefined) this.#ledger = this.#saved = stored;
    } catch (error) {
      this.#warn('read', error);
    }
  }

  get ledger(): Ledger {
    return this.#ledger;
  }

  set(ledger: Ledger): void {
    this.#ledger = ledger;
    void this.save();
  }

  /** Resolves when the current state has been written, or could not be. */
  save(): Promise<void> {
    if (this.#saved !== this.#ledger)
      this.#writing ??= this.#write().finally(() => {
        this.#writing = undefined;
      });
    return this.#writing ?? Promise.resolve();
  }

  async #write(): Promise<void> {
    try {
      while (this.#saved !== this.#ledger) {
        const ledger = this.#ledger;
        await FILE.write(this.#path, ledger);
        this.#saved = ledger;
      }
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed) this.#warn('write', error);
      this.#hasFailed = true;
    }
  }

  #warn(action: string, error: unknown): void {
    const detail = reasonOf(error);
    const problem = ALERTS_ERRORS.ledgerUnusable({ action, path: this.#path, detail });
    this.#log.log('WARNING', problem.message, problemFields(problem));
  }
}
