// Decides whether this host sorts text differently from the host that wrote the indexes (docs/adr/0070-collation-changes.md).

/** As in pg_collation: the C library and ICU. */
export const PROVIDERS = ['c', 'i'] as const;
export type Provider = (typeof PROVIDERS)[number];

/** The version of each library that a server runs with. */
export type SortLibraries = { readonly [Each in Provider]?: string | undefined };

/** A collation that is in use, and that has a version. C and C.UTF-8 have none. */
export interface CollationVersion {
  readonly provider: Provider;
  readonly recorded: string;
  readonly actual: string;
}

/** A rebuild records a version that starts with this. Its indexes are then in two orders, and no host matches them. */
export const REBUILD_MARK = 'rebuilding for ';

export interface CollationFindings {
  readonly major: number;
  readonly libraries: SortLibraries;
  readonly used: readonly CollationVersion[];
  /** Every database has been read. */
  readonly isComplete: boolean;
  /** An index or a partition key depends on a library that has changed. It is assumed while unknown. */
  readonly isAffected?: boolean | undefined;
}

/** What the rest of the cluster contributes. */
export interface CollationContext {
  readonly isEnabled: boolean;
  readonly isPaused?: boolean;
  /** Another member that runs as the primary. `mismatched`: it serves clients although it does not match its data. */
  readonly primary?:
    | { readonly libraries: SortLibraries | undefined; readonly state: 'matching' | 'mismatched' | 'closed' }
    | undefined;
  /** Another member could lead without a rebuild. */
  readonly hasSuccessor: boolean;
  /** Set while this member holds the leader lock. */
  readonly ownTerm?: number | undefined;
}

/** What a member remembers across restarts. */
export interface CollationMemory {
  readonly major: number;
  readonly needsReindex: boolean;
  /** The data was written with another library, whether or not an object depends on it. */
  readonly hasNewLibrary?: boolean | undefined;
  /** Those whose change would require a rebuild. Setup's hook for apt reads this too. */
  readonly providers: readonly Provider[];
  /** Its libraries when it last needed no rebuild. */
  readonly own: SortLibraries;
  /** Those of the last primary, if that was another member. */
  readonly primary?: SortLibraries | undefined;
  readonly wasPrimary: boolean;
  /** The changes of version that have required a rebuild. A restore can bring them back. */
  readonly changes: readonly string[];
}

/** `serving`: a primary that has passed this check since PostgreSQL started. */
export type CollationRole = 'standby' | 'primary' | 'serving';

const CHANGES_MAX = 100;

export function isChanged({ recorded, actual }: CollationVersion): boolean {
  return recorded !== actual;
}

export function isMarked({ recorded }: CollationVersion): boolean {
  return recorded.startsWith(REBUILD_MARK);
}

export function providersOf(versions: readonly CollationVersion[]): readonly Provider[] {
  return PROVIDERS.filter((each) => versions.some(({ provider }) => provider === each));
}

/** An unknown version differs from none. */
export function differIn(providers: readonly Provider[], a: SortLibraries, b: SortLibraries = {}): boolean {
  return providers.some((each) => a[each] !== undefined && b[each] !== undefined && a[each] !== b[each]);
}

/** Whether data of this major version may date from before a rebuild. */
export function hasChangedOn(major: number, { changes }: CollationMemory): boolean {
  return changes.some((change) => change.startsWith(`${major} `));
}

/** Returns the memory after these findings. Incomplete findings can only start the protection. */
export function judgeCollations(
  before: CollationMemory | undefined,
  found: CollationFindings,
  context: CollationContext,
  role: CollationRole,
): CollationMemory {
  const known = withPrimary(memoryFor(found.major, before), found, context, role);
  const isNew = context.isEnabled && isLibraryNew(known, found, context, role);
  const needsReindex = isNew && !maySkipRebuild(known, found, role);
  if (!needsReindex && !found.isComplete) return known;
  const current = changesIn(found);
  const others = known.changes.filter((change) => !current.includes(change));
  const changes = isNew ? [...others, ...current].slice(-CHANGES_MAX) : others;
  const providers = context.isEnabled ? providersOf(found.used) : [];
  const judged = { ...known, needsReindex, hasNewLibrary: isNew, providers, changes };
  if (role === 'standby' || needsReindex) return isNew ? judged : { ...judged, own: found.libraries };
  return { ...judged, primary: undefined, wasPrimary: true, own: found.libraries };
}

/** A primary that is closed already opens through the rebuild, even an empty one. One that serves only has to record the versions. */
function maySkipRebuild(known: CollationMemory, found: CollationFindings, role: CollationRole): boolean {
  if (found.used.some(isMarked) || (role === 'primary' && known.needsReindex)) return false;
  return role === 'serving' || found.isAffected === false;
}

/** Those that differ from the catalogs or from the last writer, even if no collation of theirs is known to be in use. */
export function newProviders(
  { primary, own }: CollationMemory,
  { used, libraries }: CollationFindings,
): readonly Provider[] {
  const changed = providersOf(used.filter(isChanged));
  return PROVIDERS.filter((each) => changed.includes(each) || differIn([each], libraries, primary ?? own));
}

/** A major upgrade rebuilds indexes by itself, so the libraries of another version do not count. */
function memoryFor(major: number, before: CollationMemory | undefined): CollationMemory {
  if (before?.major === major) return before;
  const { needsReindex = false, changes = [] } = before ?? {};
  return { major, needsReindex, providers: [], own: {}, wasPrimary: false, changes };
}

function withPrimary(
  known: CollationMemory,
  { used }: CollationFindings,
  { primary }: CollationContext,
  role: CollationRole,
): CollationMemory {
  if (primary === undefined || role !== 'standby') return known;
  // A standby that matches the catalogs is no worse than a primary that does not.
  if (primary.state === 'mismatched' && !used.some(isChanged))
    return { ...known, wasPrimary: false, primary: undefined };
  const unchanged = primary.state === 'closed' ? known.primary : undefined;
  return { ...known, wasPrimary: false, primary: primary.libraries ?? unchanged };
}

/** An outdated version in the catalogs is not enough: many clusters have rebuilt their indexes, and never recorded it. */
function isLibraryNew(
  known: CollationMemory,
  found: CollationFindings,
  { primary, isPaused }: CollationContext,
  role: CollationRole,
): boolean {
  const { used, libraries } = found;
  if (used.some(isMarked)) return true;
  if (role === 'serving') return known.hasNewLibrary === true && used.some(isChanged);
  // In maintenance mode, an operator has started this primary, and it has been open since.
  if (role === 'primary' && isPaused === true && !isOutdated(known)) return false;
  // A standby's catalogs may not show yet that the primary has begun to rebuild.
  if (role === 'standby' && differIn(providersOf(used), libraries, known.primary)) return true;
  if (role === 'standby' && isAcceptedBy(primary, known)) return false;
  return isChangeNew(known, found);
}

/** The catalogs differ because of a change that this member has seen. */
function isChangeNew(known: CollationMemory, found: CollationFindings): boolean {
  if (differIn(providersOf(found.used.filter(isChanged)), found.libraries, known.primary ?? known.own)) return true;
  return changesIn(found).some((change) => known.changes.includes(change));
}

/** A standby may notice an outdated version before its primary does, as in a new database from template0. */
function isAcceptedBy(primary: CollationContext['primary'], known: CollationMemory): boolean {
  if (primary?.state === 'matching') return primary.libraries !== undefined && !isOutdated(known);
  return primary?.state === 'mismatched';
}

function isOutdated({ needsReindex, hasNewLibrary }: CollationMemory): boolean {
  return needsReindex || hasNewLibrary === true;
}

function changesIn({ major, used }: CollationFindings): readonly string[] {
  const changed = used.filter((each) => isChanged(each) && !isMarked(each));
  return [...new Set(changed.map(({ provider, recorded, actual }) => `${major} ${provider} ${recorded} ${actual}`))];
}
