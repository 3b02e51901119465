// Reads the pages of a running server from its disks. Files may grow, shrink or disappear at any moment.
import { constants, lstat, open, readdir } from 'node:fs/promises';
import { dirname, extname, join } from 'node:path';
import { hasCode } from '../../core/basics/thrown.ts';
import type { Layout } from './layout.ts';
import { isIntactPage } from './page.ts';
import { type Page, RELATION_FILE } from './record.ts';

/** Unlike a Buffer, its memory is aligned as direct I/O requires. */
declare const WebAssembly: { Memory: new (size: { initial: number }) => { buffer: ArrayBuffer } };

export interface Chunk {
  readonly bytes: number;
  /** The pages that were invalid or unreadable. A read can see half of a concurrent write. */
  readonly suspects: readonly Page[];
  readonly next: Page;
}

const CHUNK_BYTES = 2 ** 20;
const WASM_PAGE_BYTES = 2 ** 16;
const READ_FLAGS = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

export function ignoreDropped(error: unknown): undefined {
  if (hasCode(error, 'ENOENT')) return undefined;
  throw error;
}

/** Verifies the pages of a data directory. An instance supports one read at a time. */
export class DataFiles {
  readonly #dataDir: string;
  readonly #layout: Layout;
  readonly #buffer = new Uint8Array(new WebAssembly.Memory({ initial: CHUNK_BYTES / WASM_PAGE_BYTES }).buffer);

  constructor(dataDir: string, layout: Layout) {
    this.#dataDir = dataDir;
    this.#layout = layout;
  }

  /** Verifies all files in the order of their paths, beginning with `from`. Even an empty file yields a chunk. */
  async *scan(from: Page = { file: '', block: 0 }): AsyncGenerator<Chunk> {
    for (const dir of (await this.#directories()).filter((each) => each >= dirname(from.file))) {
      const names = (await readdir(join(this.#dataDir, dir)).catch(ignoreDropped)) ?? [];
      for (const name of names.toSorted()) {
        const file = `${dir}/${name}`;
        if (file >= from.file && RELATION_FILE.test(file))
          yield* this.#scanFile(file, file === from.file ? from.block : 0);
      }
    }
  }

  /** Reads these pages again, and returns those that are invalid or unreadable. */
  async failing(pages: readonly Page[]): Promise<readonly Page[]> {
    const found: Page[] = [];
    for (const page of pages) found.push(...(await this.#verify(page, 1)));
    return found;
  }

  /** Throws if a tablespace is missing, because the pass would be incomplete. */
  async #directories(): Promise<readonly string[]> {
    const numbered = async (dir: string): Promise<readonly string[]> =>
      (await readdir(join(this.#dataDir, dir))).filter((name) => /^\d+$/.test(name)).map((name) => `${dir}/${name}`);
    const dirs = ['global', ...(await numbered('base'))];
    for (const link of await numbered('pg_tblspc'))
      dirs.push(...(await numbered(`${link}/${this.#layout.versionDir}`)));
    return dirs.toSorted();
  }

  async *#scanFile(file: string, first: number): AsyncGenerator<Chunk> {
    const { pageBytes } = this.#layout;
    const stats = await lstat(join(this.#dataDir, file)).catch(ignoreDropped);
    const end = Math.max(first, Math.floor((stats?.size ?? 0) / pageBytes));
    let block = first;
    do {
      const count = Math.min(CHUNK_BYTES / pageBytes, end - block);
      const suspects = count === 0 ? [] : await this.#verify({ file, block }, count);
      block += count;
      yield { bytes: count * pageBytes, suspects, next: { file, block } };
    } while (block < end);
  }

  async #verify(first: Page, count: number): Promise<readonly Page[]> {
    const { pageBytes, pagesPerFile } = this.#layout;
    const { file, block } = first;
    const pages = Array.from({ length: count }, (_, index) => ({ file, block: block + index }));
    const fileStart = Number(extname(file).slice(1)) * pagesPerFile;
    try {
      const bytes = (await this.#read(first, count, constants.O_DIRECT).catch(ignoreDropped)) ?? 0;
      const pageAt = (index: number): Uint8Array => this.#buffer.subarray(index * pageBytes, (index + 1) * pageBytes);
      const read = Math.floor(bytes / pageBytes);
      const invalid = pages.slice(0, read).filter((page, at) => !isIntactPage(pageAt(at), fileStart + page.block));
      // A read also ends early before a bad sector.
      return read === 0 ? [] : [...invalid, ...(await this.failing(pages.slice(read)))];
    } catch (error) {
      if (hasCode(error, 'EIO', 'ENODATA', 'EILSEQ')) return count === 1 ? pages : this.failing(pages);
      throw error;
    }
  }

  /** Direct I/O tests the disk instead of the page cache, and evicts nothing from that. Some file systems lack it. */
  async #read(first: Page, count: number, directFlag: number): Promise<number> {
    const { pageBytes } = this.#layout;
    try {
      const handle = await open(join(this.#dataDir, first.file), READ_FLAGS | directFlag);
      try {
        return (await handle.read(this.#buffer, 0, count * pageBytes, first.block * pageBytes)).bytesRead;
      } finally {
        await handle.close();
      }
    } catch (error) {
      if (directFlag !== 0 && hasCode(error, 'EINVAL')) return this.#read(first, count, 0);
      throw error;
    }
  }
}
