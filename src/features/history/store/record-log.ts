// Records with a time, appended to one file for each period. A line is `TIME CRC32 JSON`, and a damaged line is skipped.
import { crc32 } from 'node:zlib';
import type { Period } from '../model.ts';
import { grouped, sum, top } from '../series.ts';
import { startOf } from '../tiers.ts';
import type { Directory } from './directory.ts';

export interface LogLimits {
  readonly fileMs: number;
  readonly keptMs: number;
  readonly bytesMax: number;
}

/** In each file's name. */
const VERSION = 'v1';
/** Records stay in memory until they are written. Beyond this, the oldest are dropped. */
const UNWRITTEN_BYTES_MAX = 1e6;
const HEAD_CHARS = 80;

export class RecordLog<Entry extends { readonly at: number }> {
  readonly #directory: Directory;
  readonly #prefix: string;
  readonly #limits: LogLimits;
  readonly #unwritten = new Set<string>();
  #unwrittenBytes = 0;
  /** By the start of each file. */
  #sizes: Map<number, number> | undefined;

  constructor(directory: Directory, name: string, limits: LogLimits) {
    this.#directory = directory;
    this.#prefix = `${name}.${VERSION}.`;
    this.#limits = limits;
  }

  add(entry: Entry): void {
    const line = lineOf(entry);
    if (!this.#unwritten.has(line)) this.#unwrittenBytes += line.length;
    this.#unwritten.add(line);
    for (const oldest of this.#unwritten) {
      if (this.#unwrittenBytes <= UNWRITTEN_BYTES_MAX) break;
      this.#forget(oldest);
    }
  }

  /** Calls must not overlap. */
  async write(): Promise<void> {
    for (const [start, lines] of this.#unwrittenByFile()) {
      // The first line break ends a line that a crash or a full disk has cut short.
      const text = `\n${lines.join('\n')}`;
      await this.#makeRoom(start, Buffer.byteLength(text));
      await this.#directory.append(this.#prefix + start, text).catch((error: unknown) => {
        this.#sizes = undefined;
        throw error;
      });
      for (const line of lines) this.#forget(line);
    }
  }

  /** Changes the records whose JSON contains `sign`, and replaces each file in which one differs. It must not overlap with `write`. */
  async rewrite(sign: string, change: (entry: Entry) => Entry): Promise<void> {
    const changed = (line: string): readonly string[] =>
      line.includes(sign)
        ? [...entriesIn<Entry>([Buffer.from(line)], () => true)].map((it) => lineOf(change(it)))
        : [line];
    for (const start of await this.starts()) {
      const before = String(await this.#directory.read(this.#prefix + start));
      const text = before.split('\n').flatMap(changed).join('\n');
      if (text === before) continue;
      await this.#directory.replace(this.#prefix + start, text);
      this.#sizes = undefined;
    }
  }

  /** Holds one file in memory at a time. `isWanted` gets the beginning of a line, which spares decoding the others. */
  async *read({ from_ms: from, to_ms: to }: Period, isWanted = (_head: string) => true): AsyncGenerator<Entry> {
    const unwritten = this.#unwrittenByFile();
    const starts = new Set([...(await this.starts()), ...unwritten.keys()]);
    for (const start of [...starts].toSorted((a, b) => a - b)) {
      if (start >= to || start + this.#limits.fileMs <= from) continue;
      const parts = [
        await this.#directory.read(this.#prefix + start),
        Buffer.from(unwritten.get(start)?.join('\n') ?? ''),
      ];
      yield* entriesIn<Entry>(parts, (head) => timeIn(head) >= from && timeIn(head) < to && isWanted(head));
    }
  }

  async all(period: Period): Promise<Entry[]> {
    const entries: Entry[] = [];
    for await (const entry of this.read(period)) entries.push(entry);
    return entries;
  }

  /** Of the files on disk. */
  async starts(): Promise<readonly number[]> {
    return (await this.#directory.names())
      .filter((name) => name.startsWith(this.#prefix))
      .map((name) => Number(name.slice(this.#prefix.length)))
      .filter((start) => Number.isSafeInteger(start));
  }

  /** Removes the files that are furthest from `start`. It limits their number and not their age, so a wrong clock cannot erase them all. */
  async #makeRoom(start: number, bytes: number): Promise<void> {
    const { fileMs, keptMs, bytesMax } = this.#limits;
    const sizes = (this.#sizes ??= await this.#readSizes());
    sizes.set(start, (sizes.get(start) ?? 0) + bytes);
    while (sizes.size > keptMs / fileMs + 1 || sum([...sizes.values()]) > bytesMax) {
      const [furthest = start] = top(sizes.keys(), (each) => Math.abs(each - start), 1);
      await this.#directory.remove(this.#prefix + furthest);
      sizes.delete(furthest);
    }
    if (!sizes.has(start)) sizes.set(start, bytes);
  }

  async #readSizes(): Promise<Map<number, number>> {
    const sizes = new Map<number, number>();
    for (const start of await this.starts()) sizes.set(start, await this.#directory.size(this.#prefix + start));
    return sizes;
  }

  #unwrittenByFile(): ReadonlyMap<number, readonly string[]> {
    return grouped(this.#unwritten, (line) => startOf(timeIn(line), this.#limits.fileMs));
  }

  #forget(line: string): void {
    if (this.#unwritten.delete(line)) this.#unwrittenBytes -= line.length;
  }
}

function lineOf(entry: { readonly at: number }): string {
  const json = JSON.stringify(entry);
  return `${entry.at} ${crc32(json)} ${json}`;
}

function timeIn(line: string): number {
  return Number.parseInt(line, 10);
}

/** A line appears twice while it is being written, and after a write that failed halfway. */
function* entriesIn<Entry>(parts: readonly Buffer[], isWanted: (head: string) => boolean): Generator<Entry> {
  const seen = new Set<string>();
  for (const part of parts)
    for (let start = 0, end = 0; start < part.length; start = end + 1) {
      end = part.indexOf(0x0a, start);
      if (end === -1) end = part.length;
      const head = part.toString('latin1', start, Math.min(end, start + HEAD_CHARS));
      if (!isWanted(head)) continue;
      const json = part.subarray(start + head.indexOf('{'), end);
      const label = `${timeIn(head)} ${crc32(json)} `;
      if (!head.startsWith(label) || seen.has(label)) continue;
      seen.add(label);
      yield JSON.parse(json.toString()) as Entry;
    }
}
