// The major versions of PostgreSQL that Kornak knows, and what must be checked again for each new one.
import { POSTGRES_ERRORS } from '../../errors/postgres.ts';
import type { Problem } from '../../errors/problem.ts';

/** Byte offsets in global/pg_control on a 64-bit little-endian machine. */
export interface ControlLayout {
  /** The file's pg_control_version. */
  readonly version: number;
  /** Where the copy of the last checkpoint record ends. */
  readonly checkpointEnd: number;
  readonly segmentBytes: number;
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

const V12 = {
  major: 12,
  pgBackRest: '2.41',
  locks: 64,
  decodesAt: 'logical',
  control: { version: 1201, checkpointEnd: 128, segmentBytes: 228, dataChecksums: 252, crc: 288 },
} as const;
const V13 = { ...V12, major: 13, control: { ...V12.control, version: 1300 } };
const V14 = { ...V13, major: 14 };
const V15 = { ...V14, major: 15 };
const V16 = { ...V15, major: 16, pgBackRest: '2.46' };
const V17 = { ...V16, major: 17, pgBackRest: '2.53.1', control: { ...V16.control, version: 1700 } };
const V18 = { ...V17, major: 18, pgBackRest: '2.55', control: { ...V17.control, version: 1800, crc: 292 } };
const V19: MajorVersion = {
  major: 19,
  pgBackRest: '2.59',
  locks: 128,
  decodesAt: 'replica',
  control: { version: 1905, checkpointEnd: 136, segmentBytes: 240, dataChecksums: 268, crc: 308 },
  changes: ['turns jit off by default', 'refuses clients that set standard_conforming_strings to off'],
};

/** Oldest first. */
export const MAJOR_VERSIONS: readonly MajorVersion[] = [V12, V13, V14, V15, V16, V17, V18, V19];
export const NEWEST_MAJOR = Math.max(...MAJOR_VERSIONS.map(({ major }) => major));
/** The oldest that setup installs or adopts, and from which a cluster can be upgraded. */
export const OLDEST_MANAGED_MAJOR = 13;

/** A version that is not in the table is treated like the nearest one that is. */
export function versionFacts(major: number | undefined): MajorVersion {
  return MAJOR_VERSIONS.findLast((known) => known.major <= (major ?? 0)) ?? V12;
}

export function unknownVersionProblem(major: number): Problem | undefined {
  const nearest = versionFacts(major).major;
  return nearest === major ? undefined : POSTGRES_ERRORS.majorUnknown({ major, nearest });
}
