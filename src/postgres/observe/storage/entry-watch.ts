// Follows the names in the data directory of a running server, so that a change between two looks is not missed.
import { type FSWatcher, watch } from 'node:fs';
import { basename, join } from 'node:path';
import { ESSENTIAL_ENTRIES } from '../../disk/look.ts';

/** A rename and its reversal. Anything that stands at the name in between adds two more. */
const AWAY_AND_BACK = 2;

export class EntryWatch {
  readonly #watchers: FSWatcher[] = [];
  readonly #changes = new Map<string, number>();
  #hasFailed = false;

  constructor(dataDir: string, onChange: () => void, onError: (error: unknown) => void) {
    const fail = (error: unknown): void => {
      this.#hasFailed = true;
      onError(error);
    };
    // A change of the watched directory itself is reported under its own name.
    const watched = [
      [dataDir, [...ESSENTIAL_ENTRIES, basename(dataDir)]],
      [join(dataDir, 'global'), ['pg_control']],
    ] as const;
    for (const [path, names] of watched) {
      const onEvent = (kind: string, name: string | null): void => {
        if (kind !== 'rename' || name === null || !names.some((each) => each === name)) return;
        this.#changes.set(name, (this.#changes.get(name) ?? 0) + 1);
        onChange();
      };
      try {
        this.#watchers.push(watch(path, { persistent: false }, onEvent).on('error', fail));
      } catch (error) {
        fail(error);
      }
    }
  }

  get isComplete(): boolean {
    return !this.#hasFailed;
  }

  /** Some name has changed more often than a rename and its reversal explain. */
  get mayHaveHadStandIn(): boolean {
    return [...this.#changes.values()].some((count) => count > AWAY_AND_BACK);
  }

  readonly hasChanged = (name: string): boolean => this.#changes.has(name);

  /** A look has found all files in place. */
  reset(): void {
    this.#changes.clear();
  }

  close(): void {
    for (const watcher of this.#watchers) watcher.close();
  }
}
