// The result of every soak run, one JSON line each, in the ignored build/ folder.
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { sourceState } from '../chaos/ledger.ts';

const FOLDER = resolve(import.meta.dirname, '../../../build/soak');

export class SoakLedger {
  readonly #file: string;
  readonly #source = sourceState();

  constructor(name: 'calm-ledger.jsonl' | 'memory-ledger.jsonl' | 'config-ledger.jsonl' | 'heavy-ledger.jsonl') {
    this.#file = resolve(FOLDER, name);
  }

  /** Adds the time, the commit and the hash of `src/`. */
  append(row: Readonly<Record<string, unknown>>): void {
    const entry = { at: new Date().toISOString(), ...this.#source, ...row };
    mkdirSync(FOLDER, { recursive: true });
    appendFileSync(this.#file, `${JSON.stringify(entry)}\n`);
  }

  /** A seed that is not in the ledger yet. */
  nextSeed(): number {
    if (!existsSync(this.#file)) return 1;
    const lines = readFileSync(this.#file, 'utf8')
      .split('\n')
      .filter((line) => line !== '');
    return Math.max(0, ...lines.map((line) => (JSON.parse(line) as { readonly seed?: number }).seed ?? 0)) + 1;
  }
}
