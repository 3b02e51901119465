// The history's files. One call runs at a time, so that a stalled disk takes only one of the feature host's file threads.
import { constants } from 'node:fs';
import { open, readdir, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { ensureDirectory, type FileOwner, replaceFile } from '../../../system/write-file.ts';

const WAITING_MAX = 50;
const APPEND = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NOFOLLOW;

export class Directory {
  readonly #path: string;
  readonly #owner: FileOwner | undefined;
  readonly #queue = pLimit(1);

  constructor(path: string, owner?: FileOwner) {
    this.#path = path;
    this.#owner = owner;
  }

  names(): Promise<readonly string[]> {
    return this.#inTurn(() => readdir(this.#path).catch(ifAbsent([])));
  }

  read(name: string): Promise<Buffer> {
    const flag = constants.O_RDONLY | constants.O_NOFOLLOW;
    return this.#inTurn(() => readFile(join(this.#path, name), { flag }).catch(ifAbsent(Buffer.alloc(0))));
  }

  size(name: string): Promise<number> {
    return this.#inTurn(() => stat(join(this.#path, name)).then(({ size }) => size, ifAbsent(0)));
  }

  remove(name: string): Promise<void> {
    return this.#inTurn(() => rm(join(this.#path, name), { force: true }));
  }

  replace(name: string, text: string): Promise<void> {
    return this.#inTurn(() => replaceFile({ path: join(this.#path, name), mode: 0o600, owner: this.#owner }, text));
  }

  /** It does not flush, which would compete with PostgreSQL's commits. */
  append(name: string, text: string): Promise<void> {
    const create = () => open(join(this.#path, name), APPEND, 0o600);
    return this.#inTurn(async () => {
      const file = await create().catch(async (error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOENT') throw error;
        await ensureDirectory(this.#path, this.#owner);
        return create();
      });
      try {
        if (this.#owner !== undefined) await file.chown(this.#owner.uid, this.#owner.gid);
        await file.writeFile(text);
      } finally {
        await file.close();
      }
    });
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const isFull = this.#queue.activeCount + this.#queue.pendingCount >= WAITING_MAX;
    return isFull ? Promise.reject(new Error(`the disk of ${this.#path} does not answer`)) : this.#queue(work);
  }
}

function ifAbsent<T>(value: T): (error: NodeJS.ErrnoException) => T {
  return (error) => {
    if (error.code === 'ENOENT') return value;
    throw error;
  };
}
