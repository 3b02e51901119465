// Stores each measurement as one JSON line. The report is built only from this file.
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { dirname, resolve } from 'node:path';
import { isRecord } from '../src/core/basics/json-record.ts';
import { machine } from './machine.ts';

export const JOURNAL = resolve(import.meta.dirname, '../build/bench/runs.jsonl');

export interface Stamp {
  readonly at: string;
  readonly command: string;
  readonly machine: string;
  readonly product: string;
  readonly version: string;
  /** The one-minute load average at the time of the measurement. */
  readonly load: number;
}

export interface Entry extends Stamp {
  readonly figure: string;
  readonly [field: string]: unknown;
}

/** A product, or something that it is compared with. */
export interface Measured {
  readonly name: string;
  readonly version: () => string;
}

let here: string | undefined;

function command(): string {
  return ['npm run bench --', ...process.argv.slice(2)].join(' ');
}

export class Journal {
  readonly entries: Entry[] = [];
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  add(figure: string, product: Measured, fields: Readonly<Record<string, unknown>>): void {
    here ??= machine();
    const entry: Entry = {
      figure,
      at: new Date().toISOString(),
      command: command(),
      machine: here,
      product: product.name,
      version: product.version(),
      load: loadavg()[0] ?? 0,
      ...fields,
    };
    this.entries.push(entry);
    mkdirSync(dirname(this.#file), { recursive: true });
    appendFileSync(this.#file, `${JSON.stringify(entry, rounded)}\n`);
  }
}

function rounded(_key: string, value: unknown): unknown {
  return typeof value === 'number' ? Math.round(value * 1_000) / 1_000 : value;
}

export function readJournal(file: string): readonly Entry[] {
  if (!existsSync(file)) return [];
  return readFileSync(file, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as unknown)
    .filter((entry): entry is Entry => isRecord(entry) && typeof entry['figure'] === 'string');
}
