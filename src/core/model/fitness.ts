// Whether a member could serve as the primary, apart from its WAL position and its tags (docs/adr/0054-fitness-to-lead.md).
import type { UnfitKind } from './health.ts';
import type { Upstream } from './local-postgres.ts';
import type { GateStep } from './collation-gate.ts';
import type { SortLibraries } from './collations.ts';

/**
 * volume: a tablespace or the WAL directory is missing. sessions: the server fails every new session. Both make it unfit.
 * files: files were deleted or replaced under the running server. It is unfit too, and no source of a copy.
 * collation, library: the host does not match the data, so the member is chosen last.
 * damage: a query or a checksum pass has found damaged pages. It is chosen last too, also as the source of a copy.
 * reindex: the host sorts text differently from the one that wrote the indexes. See `needsReindex`.
 * updating: setup is replacing its packages. It only explains the `library` that comes with it.
 * tablespace: one is slow or accepts no writes. restarted: the agent has just repaired failing sessions. Both only raise an alert.
 * machine: every new session fails for a lack of processes, memory or the like. It only raises an alert too.
 * reload: a mistake in a file makes PostgreSQL ignore every reload, so the member can neither vote nor be promoted.
 * watchdog: a required watchdog cannot be used, so the member never leads. It can still vote.
 * With either of these two, a member is the synchronous standby only if no other can be.
 */
export const CONCERN_KINDS = [
  'volume',
  'sessions',
  'collation',
  'library',
  'tablespace',
  'restarted',
  'reindex',
  'damage',
  'updating',
  'files',
  'machine',
  'reload',
  'watchdog',
] as const;

export interface Concern {
  readonly kind: (typeof CONCERN_KINDS)[number];
  readonly detail: string;
}

export const LOGIN_PURPOSES = ['replication', 'rewind'] as const;
export const LOGIN_CAUSES = ['password', 'hba', 'role', 'connect', 'functions'] as const;

/** A login that this member would need in order to follow `server`, and that `server` refuses. */
export interface RefusedLogin {
  readonly purpose: (typeof LOGIN_PURPOSES)[number];
  readonly server: string;
  readonly user: string;
  readonly database: string;
  readonly cause: (typeof LOGIN_CAUSES)[number];
  readonly detail: string;
}

export interface LoginTarget extends Pick<RefusedLogin, 'purpose' | 'server'> {
  readonly address: Upstream;
}

/** The functions that pg_rewind calls on its source. With these grants it needs no superuser. */
export const REWIND_FUNCTIONS = [
  'pg_ls_dir(text, boolean, boolean)',
  'pg_stat_file(text, boolean)',
  'pg_read_binary_file(text)',
  'pg_read_binary_file(text, bigint, bigint, boolean)',
];

export interface MissingVolume {
  readonly detail: string;
  /** Its path now leads to the file system below the mount point. */
  readonly isUnmounted: boolean;
}

/** The results of the adapter's background checks. */
export interface LocalFitness {
  readonly missingVolumes: readonly MissingVolume[];
  /** PostgreSQL is down, and its volumes have not been checked since. */
  readonly isCheckingVolumes: boolean;
  /** Those that do not make the member unfit. */
  readonly concerns: readonly Concern[];
  readonly refusedLogins: readonly RefusedLogin[];
  /** On a primary, once it writes indexes with them. */
  readonly sortLibraries?: SortLibraries | undefined;
  /** Another primary would save the cluster a rebuild that cannot begin, or that no operator has asked for. */
  readonly prefersHandover?: boolean;
  readonly gate?: GateStep | undefined;
}

/** The part of a member's key that the answer is based on. */
export interface FitnessReport {
  readonly kornak?: { readonly unfit?: UnfitKind; readonly concerns?: readonly Concern[] } | undefined;
}

/** Undefined if the member reports no concern of these kinds. */
export function concernText(
  member: FitnessReport | undefined,
  ...kinds: readonly Concern['kind'][]
): string | undefined {
  const found = member?.kornak?.concerns?.filter(({ kind }) => kinds.includes(kind)) ?? [];
  return found.length === 0 ? undefined : found.map(({ detail }) => detail).join('; ');
}

/** Why the member cannot serve as the primary. */
export function whyUnfit(member: FitnessReport | undefined): string | undefined {
  const unfit = member?.kornak?.unfit;
  return unfit && (concernText(member, 'files', 'volume', 'sessions') ?? unfit);
}

export function hasLostFiles(member: FitnessReport | undefined): boolean {
  return concernText(member, 'files') !== undefined;
}

export function lacksWatchdog(member: FitnessReport | undefined): boolean {
  return concernText(member, 'watchdog') !== undefined;
}

function hasIgnoredReloads(member: FitnessReport | undefined): boolean {
  return concernText(member, 'reload') !== undefined;
}

/** An unfit member is no rival of a fit one. Among unfit members, the one with the most WAL must still win. */
export function isLessFit(member: FitnessReport | undefined, other: FitnessReport | undefined): boolean {
  return whyUnfit(member) !== undefined && whyUnfit(other) === undefined;
}

/** How the member's host does not match the data. */
export function whyMismatched(member: FitnessReport | undefined): string | undefined {
  return concernText(member, 'collation', 'library') ?? concernText(member, 'reindex');
}

export function whyDamaged(member: FitnessReport | undefined): string | undefined {
  return concernText(member, 'damage');
}

export function isDamaged(member: FitnessReport | undefined): boolean {
  return whyDamaged(member) !== undefined;
}

function isMismatched(member: FitnessReport | undefined): boolean {
  return whyMismatched(member) !== undefined;
}

/** Why the member should become the primary only if no other can. */
export function whyLastResort(member: FitnessReport | undefined): string | undefined {
  return whyDamaged(member) ?? whyMismatched(member);
}

/** Such a replica serves no reads, and leads only if it is named. Such a primary is closed to applications. */
export function needsReindex(member: FitnessReport | undefined): boolean {
  return member?.kornak?.concerns?.some(({ kind }) => kind === 'reindex') === true;
}

export function isLastResort(member: FitnessReport | undefined): boolean {
  return whyLastResort(member) !== undefined;
}

/**
 * The least serious first. A package repairs a mismatch, and a damaged member can still be promoted automatically. Not even an
 * operator can promote a member with one of the last two.
 */
const DRAWBACKS = [isMismatched, isDamaged, needsReindex, lacksWatchdog, hasIgnoredReloads];

/** For the leader's choices: lower is better, and 0 means no drawback. Each one outweighs all lesser ones together. */
export function drawbackOf(member: FitnessReport | undefined): number {
  return DRAWBACKS.reduce((sum, has, index) => sum + (has(member) ? 2 ** index : 0), 0);
}

/** Moving the primary from `leader` to `member` would cause a problem that the cluster does not have now. */
export function isWorseThan(member: FitnessReport | undefined, leader: FitnessReport | undefined): boolean {
  return DRAWBACKS.some((has) => has(member) && !has(leader));
}

/** What loses a tie in an election. A field is undefined for Patroni, which does not rank by it. */
export interface FitnessRank {
  readonly isDamaged?: boolean | undefined;
  readonly isMismatched?: boolean | undefined;
}

export function fitnessRank(member: FitnessReport | undefined): FitnessRank {
  const isRanked = member?.kornak !== undefined;
  return {
    isDamaged: isRanked ? isDamaged(member) : undefined,
    isMismatched: isRanked ? isMismatched(member) : undefined,
  };
}

export function refusedLoginText(member: string, { server, purpose, detail }: RefusedLogin): string {
  return `${server} refuses the ${purpose} login of ${member}: ${detail}`;
}

/** The refusal that would keep a member from streaming from `server`. */
export function streamRefusal(refused: readonly RefusedLogin[] | undefined, server: string): RefusedLogin | undefined {
  return refused?.find((login) => login.purpose === 'replication' && login.server === server);
}
