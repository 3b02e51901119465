// The responses of the dump feature. Times are ISO 8601 in UTC.
import type { Problem } from '../../errors/problem.ts';

export interface DumpedDatabase {
  readonly name: string;
  /** In the dump's directory, in pg_dump's custom format. */
  readonly file: string;
  readonly bytes: number;
  readonly owner: string;
  /** The encoding and locale, as options of CREATE DATABASE. */
  readonly options: Readonly<Record<string, string>>;
}

/** Also the contents of manifest.json, with `version: 1`. */
export interface Dump {
  /** The start time, such as 20240116T020000Z. */
  readonly id: string;
  readonly member: string;
  readonly started_at: string;
  readonly finished_at: string;
  readonly databases: readonly DumpedDatabase[];
}

export interface DumpListing {
  readonly directory: string;
  /** Oldest first. */
  readonly dumps: readonly Dump[];
}

export interface DumpRestored {
  /** The dump's id, or the file. */
  readonly source: string;
  readonly database: string;
  /** Null if a whole database was restored. */
  readonly table: string | null;
  readonly created_roles: readonly string[];
  /** In the table with its partitions or children, or in all tables of the database. Kornak 0.2 sends neither field. */
  readonly rows?: number;
  readonly notes?: readonly string[];
}

export interface DumpStatus {
  readonly configured: boolean;
  /** From etcd, so every member gives the same answer. */
  readonly last_success_at: string | null;
  /** Why the last attempt failed. Null if it succeeded. */
  readonly problem: Problem | null;
  readonly next_run: string | null;
}
