// The pages that this member has read. The record is only in memory, like the pages themselves.
import { randomInt } from 'node:crypto';
import type { ListedFile } from './api.ts';
import type { BufferList } from './fetch-list.ts';
import { READ_BYTES, type ReadPages } from './page-reader.ts';
import { decodePages, pageCount, rangesOf } from './page-set.ts';

/** The pages count as evicted if this many of a random sample come from the disk. */
const SAMPLE = { pages: 64, misses: 4 };

export class WarmPages {
  /** How much of the last list has been read. */
  readBytes = 0;
  readonly #files = new Map<string, ListedFile>();

  get isEmpty(): boolean {
    return this.#files.size === 0;
  }

  /** Reads the pages that are new in the list, up to `roomBytes` together with the old ones. */
  async follow({ files, pageBytes }: BufferList, roomBytes: number, read: ReadPages): Promise<void> {
    const fitting = filesWithin(files, roomBytes / pageBytes);
    const paths = new Set(fitting.map(({ path }) => path));
    for (const path of this.#files.keys()) if (!paths.has(path)) this.#files.delete(path);
    // Gaps may use half of the spare room. The rest is for the kernel's readahead.
    const allowance = (1 + roomBytes / pageBytes / pageCount(fitting)) / 2;
    let donePages = 0;
    this.readBytes = 0;
    for (const file of fitting) {
      const pages = decodePages(file.pages, this.#files.get(file.path)?.pages);
      const ranges = rangesOf(pages, READ_BYTES / pageBytes, allowance * pages.length);
      for await (const _ of read(file.path, ranges))
        this.readBytes += Math.floor((file.count * pageBytes) / ranges.length);
      this.#files.set(file.path, file);
      donePages += file.count;
      this.readBytes = donePages * pageBytes;
    }
  }

  /** Returns false, and forgets all pages, if they are no longer in memory. */
  async check(read: ReadPages): Promise<boolean> {
    const files = [...this.#files.values()];
    const total = pageCount(files);
    const picks = total === 0 ? [] : Array.from({ length: SAMPLE.pages }, () => randomInt(total));
    let before = 0;
    let misses = 0;
    for (const { path, pages, count } of files) {
      const indexes = picks.map((pick) => pick - before).filter((index) => index >= 0 && index < count);
      before += count;
      if (indexes.length === 0) continue;
      const numbers = decodePages(pages);
      const ranges = indexes.map((index) => ({ first: numbers[index] ?? 0, count: 1 }));
      for await (const isMiss of read(path, ranges)) misses += Number(isMiss);
    }
    if (misses < SAMPLE.misses) return true;
    this.#files.clear();
    this.readBytes = 0;
    return false;
  }
}

/** Keeps the order, and leaves out each file for which there is no room left. */
function filesWithin(files: readonly ListedFile[], roomPages: number): readonly ListedFile[] {
  let left = roomPages;
  return files.filter(({ count }) => {
    if (count > left) return false;
    left -= count;
    return true;
  });
}
