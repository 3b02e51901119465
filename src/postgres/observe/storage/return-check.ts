// Waits a moment for files that were renamed, and checks in the background those that are back (docs/adr/0072-lost-files.md).
import { pause } from '../../../system/deadline.ts';
import { reasonOf } from '../../access/base/job-failure.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import type { DirectoryFacts } from '../../disk/protocol.ts';
import { areInPlace, missingInodes, namesChanged, type Originals, whyWritesMayBeLost } from './original-files.ts';
import { findChange, wasRenamed } from './unchanged-files.ts';

/** How long renamed files are awaited before the member is cloned. */
const RETURN_MS = 10_000;
/** Whoever has moved the files back may not have finished. */
const SETTLE_MS = 1_000;
/** A check that takes longer has failed. */
const CHECK_MS = 30 * 60_000;

interface Check {
  /** The state of the directory that it applies to. */
  readonly state: string;
  readonly abort: AbortController;
  readonly untilMs: number;
  outcome?: 'unchanged' | 'unproven';
}

/** One instance follows one finding. */
export class ReturnCheck {
  readonly #options: PostgresOptions;
  readonly #onChange: (what: string) => void;
  #awaitedUntilMs: number | undefined;
  #check: Check | undefined;

  constructor(options: PostgresOptions, onChange: (what: string) => void) {
    this.#options = options;
    this.#onChange = onChange;
  }

  /** A check that has passed counts until the next look ends the finding. */
  get isChecking(): boolean {
    const check = this.#check;
    return check !== undefined && check.outcome !== 'unproven' && this.#options.clock.bootMs() < check.untilMs;
  }

  get mayEnd(): boolean {
    if (this.#check !== undefined) return this.isChecking;
    return this.#options.clock.bootMs() < (this.#awaitedUntilMs ?? 0);
  }

  get hasPassed(): boolean {
    return this.#check?.outcome === 'unchanged';
  }

  /** Takes each look. A check begins again if a name has changed, or if the server has stopped. */
  consider(originals: Originals, facts: DirectoryFacts): void {
    if (!areInPlace(originals, facts)) {
      this.cancel();
      return this.#awaitIfRenamed(originals, facts);
    }
    // A running server changes names itself.
    const state = originals.stoppedMs === undefined ? 'running' : namesChanged(facts);
    if (this.#check?.state === state) return;
    this.cancel();
    const check: Check = { state, abort: new AbortController(), untilMs: this.#options.clock.bootMs() + CHECK_MS };
    this.#check = check;
    const doubt = whyWritesMayBeLost(originals, facts);
    if (doubt === undefined) void this.#run(check, originals);
    else this.#end(check, doubt);
  }

  cancel(): void {
    this.#check?.abort.abort();
    this.#check = undefined;
  }

  #awaitIfRenamed(originals: Originals, facts: DirectoryFacts): void {
    if (this.#awaitedUntilMs !== undefined) return;
    this.#awaitedUntilMs = this.#options.clock.bootMs() + RETURN_MS;
    void this.#stopWaitingIfDeleted(missingInodes(originals, facts));
  }

  async #stopWaitingIfDeleted(missing: readonly number[]): Promise<void> {
    if (await wasRenamed(this.#options.dataDir, missing)) return;
    this.#awaitedUntilMs = 0;
    this.#onChange('the lost files were not renamed');
  }

  async #run(check: Check, originals: Originals): Promise<void> {
    const { clock, dataDir } = this.#options;
    const { signal } = check.abort;
    const deadline = { clock, atMs: check.untilMs, signal };
    await pause(SETTLE_MS, deadline);
    const doubt = signal.aborted ? undefined : await findChange(dataDir, originals, deadline).catch(reasonOf);
    if (signal.aborted) return;
    this.#end(check, doubt);
    this.#onChange('the files that are back were checked');
  }

  #end(check: Check, doubt: string | undefined): void {
    check.outcome = doubt === undefined ? 'unchanged' : 'unproven';
    if (doubt !== undefined) this.#options.note?.(`the lost files are back, but are not trusted: ${doubt}`, 'WARNING');
  }
}
