// What the contract needs from real or simulated PostgreSQL servers.

/** The size of a WAL segment. */
export const SEGMENT_BYTES = 2 ** 20;

export interface Settings {
  /** `synchronous_standby_names`. A standby connects under the name of its server. */
  readonly standbys?: string;
  /** The name of the server to stream from, or '' for none. */
  readonly upstream?: string;
}

export type Mistake = 'an unknown name' | 'a syntax error' | 'an unreadable file' | 'a wrong value';

/** A client's transaction whose commit record has been written. */
export interface Commit {
  readonly id: number;
  outcome(): 'waiting' | 'acknowledged' | 'failed';
  /** Sends a cancel request, as a driver's query timeout does. */
  cancel(): Promise<void>;
}

export interface ContractServer {
  /** Resolves when it accepts connections, and rejects if it exits first. It has no upstream and no standbys unless they are given. */
  start(role: 'primary' | 'standby', settings?: Settings & { readonly holdsReplay?: true }): Promise<void>;
  /** Resolves when the postmaster has exited. */
  stopFast(): Promise<void>;
  crash(): Promise<void>;
  promote(): Promise<void>;

  /** Writes these settings to the file, and sends the reload signal. */
  reload(settings?: Settings): Promise<void>;
  /** Puts a mistake into another configuration file, or corrects it. Sends no signal. */
  setMistake(mistake: Mistake | undefined): void;
  /** `synchronous_standby_names` as a session shows it that stays open, like the agent's. */
  shownStandbys(): Promise<string>;

  commit(): Promise<Commit>;
  /** Writes WAL without waiting for a standby. */
  write(bytes: number): Promise<void>;
  /** Whether a query sees the commit. On a primary, ask only after its wait has ended. */
  has(commit: Commit): Promise<boolean>;

  /** The upstream of the WAL receiver, if one is streaming. */
  streamsFrom(): Promise<string | undefined>;
  /** Whether a standby shows as streaming from this server, and reports more WAL than it was sent. */
  seesUnsentWal(): Promise<boolean>;
  /** Whether pg_control of the stopped standby shows that it has the commit. */
  controlFileCovers(commit: Commit): boolean;
  /** Replay stops before the next commit. WAL is still received. */
  holdReplay(): Promise<void>;
  /** The standby, which has no upstream, waits for its `restore_command`. */
  holdRestore(): Promise<void>;
  /** Ends every hold. */
  resumeReplay(): Promise<void>;
  terminateReceiver(): Promise<void>;
  /** The process does nothing until the returned function is called. */
  freeze(process: 'walreceiver' | 'checkpointer'): Promise<() => Promise<void>>;
}

export interface PostgresHarness {
  /** A stopped server. All begin as copies of one data directory, whose WAL ends near the start of a segment. */
  server(name: string): ContractServer;
  /** Waits until the condition holds. Fails with `what` after a generous timeout. */
  until(what: string, condition: () => boolean | Promise<boolean>): Promise<void>;
  /** Leaves time for a reload and for several attempts to connect. Only for showing that something does not happen. */
  settle(): Promise<void>;
  dispose(): Promise<void>;
}

/** One assumption about PostgreSQL. */
export interface Sequence {
  readonly title: string;
  /** It also runs on real servers in `npm test -- --all`. */
  readonly isShort?: true;
  readonly run: (db: PostgresHarness) => Promise<void>;
}
