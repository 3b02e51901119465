import type { Problem } from '../../errors/problem.ts';
/** Byte offsets in global/pg_control on a 64-bit little-endian machine. */
export interface ControlLayout {
  /** The file's pg_control_version. */
  readonly version: number;
  /** Where the copy of the last checkpoint record ends. */
  readonly checkpointEnd: number;
  readonly dataChecksums: number;
  readonly crc: number;
}
export interface MajorVersion {
  readonly major: number;
  /** The oldest usable pgBackRest. 2.41 is the first with bundling, the TLS server, and a text report from `verify`. */
  readonly pgBackRest: string;
  /** The default of max_locks_per_transaction. Each of these values gives room for about as many locks. */
  readonly locks: number;
  /** The lowest wal_level with which a server may have logical slots. */
  readonly decodesAt: 'replica' | 'logical';
  readonly control: ControlLayout;
  /** Changes of behavior that no check can find, for the plan of an upgrade that reaches this version. */
  readonly changes?: readonly string[];
}
/** Oldest first. */
export declare const MAJOR_VERSIONS: readonly MajorVersion[];
export declare const NEWEST_MAJOR: number;
/** The oldest that setup installs or adopts, and from which a cluster can be upgraded. */
export declare const OLDEST_MANAGED_MAJOR = 13;
/** A version that is not in the table is treated like the nearest one that is. */
export declare function versionFacts(major: number | undefined): MajorVersion;
export declare function unknownVersionProblem(major: number): Problem | undefined;
