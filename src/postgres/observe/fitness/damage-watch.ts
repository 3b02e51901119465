import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Concern } from '../../../core/model/fitness.ts';
import { knownDamage } from '../health/known-damage.ts';
import type { PostgresOptions } from '../../access/base/options.ts';

const EVERY_MS = 5_000;

type Options = Pick<PostgresOptions, 'clock' | 'dataDir' | 'stateDir' | 'note'>;

/** Turns recorded damage into a concern. One read runs at a time, and one that fails or hangs changes nothing. */
export class DamageWatch {
  readonly #options: Options;
  readonly #onChange: () => void;
  #nextMs = -Infinity;
  #detail: string | undefined;
  #failure: string | undefined;

  constructor(options: Options, onChange: () => void) {
    this.#options = options;
    this.#onChange = onChange;
  }

  get concerns(): readonly Concern[] {
    return this.#detail === undefined ? [] : [{ kind: 'damage', detail: this.#detail }];
  }

  /** Call it while the data directory holds a cluster. */
  consider(): void {
    if (this.#options.clock.bootMs() >= this.#nextMs) void this.#read();
  }

  async #read(): Promise<void> {
    const before = this.#detail;
    this.#nextMs = Infinity;
    try {
      this.#detail = await knownDamage(this.#options);
      this.#failure = undefined;
    } catch (error) {
      const failure = `could not read the record of damaged pages: ${reasonOf(error)}`;
      if (failure !== this.#failure) this.#options.note?.(failure, 'WARNING');
      this.#failure = failure;
    }
    this.#nextMs = this.#options.clock.bootMs() + EVERY_MS;
    if (this.#detail !== before) this.#onChange();
  }
}
