// The disk helper's protocol: one JSON object per line, and each reply has the id of its request. It has two channels, and each
// starts with a heartbeat.
// - The concurrent channel is standard input and output. A request that hangs delays no other. While one is running, the helper
//   sends heartbeats, so that a stalled helper is not mistaken for a hung disk.
// - The serial channel costs less processor time. It runs requests one after another, and is silent while one hangs.

export const SERIAL_FD = 3;
export const HEARTBEAT = '{"id":0}\n';

export type DiskRequest = { readonly id: number } & (
  | { readonly op: 'look'; readonly dataDir: string; readonly stateDir: string }
  | { readonly op: 'write'; readonly dir: string }
);

/** Distinguishes the files that appear at one path. An inode number alone is soon used again. */
export interface FileIdentity {
  readonly inode: number;
  readonly bornMs: number;
  readonly changedMs: number;
}

/** A snapshot of the data directory. */
export interface DirectoryFacts {
  /** The first few entries that are not hidden. */
  readonly entries: readonly string[];
  /** The contents of the marker for unfinished work, if there is one. */
  readonly unfinished?: string;
  /** The modification time of pg_control, if it exists. */
  readonly controlMs?: number;
  readonly controlFile?: FileIdentity;
  /** The entries of `ESSENTIAL_ENTRIES` that exist. */
  readonly essentials?: readonly string[];
  /** The directory `base`, if its status could be read. A link is followed. */
  readonly base?: FileIdentity;
  readonly hasSignal: boolean;
  /** The directory is a backup that was never started. */
  readonly hasBackupLabel: boolean;
  /** The logging collector has listed its files in current_logfiles. */
  readonly hasLogList: boolean;
  /** The size of postgres.log in the state directory, if it is known. */
  readonly logBytes?: number;
  /** The contents of postmaster.pid, if it exists. */
  readonly pidFile?: string;
}

/** The result of a small write with fdatasync. */
export interface WriteProbe {
  /** The space available to users other than root, if known. */
  readonly freeBytes?: number;
  /** The error code, such as EROFS. undefined if the write succeeded. */
  readonly code?: string;
  readonly why?: string;
}

export type DiskReply =
  | { readonly id: number; readonly facts: DirectoryFacts }
  | { readonly id: number; readonly probe: WriteProbe }
  | { readonly id: number; readonly failed: string };

/** Longest line either side reads. */
export const LINE_CHARS_MAX = 65_536;

/** Decodes the messages of one channel. */
export class MessageReader<T> {
  #rest = '';

  get isLineTooLong(): boolean {
    return this.#rest.length > LINE_CHARS_MAX;
  }

  /** The messages that `chunk` completes. */
  push(chunk: string): readonly T[] {
    const lines = (this.#rest + chunk).split('\n');
    this.#rest = lines.pop() ?? '';
    return lines.map((line) => JSON.parse(line) as T);
  }
}
