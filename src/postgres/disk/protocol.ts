// The disk helper's protocol: one JSON object per line, and each reply has the id of its request. While a request is running,
// the helper also sends heartbeats with id 0, so that a stalled helper is not mistaken for a hung disk.

export type DiskRequest = { readonly id: number } & (
  | { readonly op: 'look'; readonly dataDir: string; readonly stateDir: string }
  | { readonly op: 'write'; readonly dir: string }
);

/** A snapshot of the data directory. */
export interface DirectoryFacts {
  /** The first few entries that are not hidden. */
  readonly entries: readonly string[];
  /** The contents of the marker for unfinished work, if there is one. */
  readonly unfinished?: string;
  /** The modification time of pg_control, if it exists. */
  readonly controlMs?: number;
  readonly hasSignal: boolean;
  /** The directory is a backup that was never started. */
  readonly hasBackupLabel: boolean;
  /** The logging collector has listed its files in current_logfiles. */
  readonly hasLogList: boolean;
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
