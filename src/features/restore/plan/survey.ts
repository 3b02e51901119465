// Reads the backups and the cluster, and works out how to reach a target. Changes nothing.
import { join } from 'node:path';
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { Refusal } from '../../../system/refusal.ts';
import { parked, whyNotRenamable } from '../../copies/places.ts';
import type { Instance } from '../../copies/instance.ts';
import { assertMovable } from '../archive-move.ts';
import type { RestoreRequest } from '../request.ts';
import { baseBackupSource } from '../source/base-backup.ts';
import { ownStanzaOf, repositorySource } from '../source/repository.ts';
import type { BackupSource } from '../source/source.ts';
import { segmentHeader, segmentNamesIn, withLocalWal } from '../source/wal-directory.ts';
import { assertSparesKept, assertVersion, isOfUpgradedCluster } from '../versions.ts';
import { type Catalog, newestTimeline, type Tablespace } from './catalog.ts';
import { type Route, routesTo, type RouteWish } from './route.ts';
import { type Discarded, discardedAt } from './timelines.ts';
import { assertFits } from './space.ts';
import { isCalled } from '../../repository/marks.ts';
import { isForeign, recordedForeign } from './foreign-timeline.ts';
import type { ForeignRecord } from '../../repository/foreign-record.ts';

export interface Survey {
  /** This cluster. */
  readonly view: ClusterView;
  /** The cluster whose backup it is. */
  readonly origin: ClusterView;
  readonly source: BackupSource;
  /** Includes the WAL in `localWalDir`. */
  readonly catalog: Catalog;
  readonly archived: Catalog['segments'];
  /** This member's pg_wal, if it has WAL of the same cluster. */
  readonly localWalDir: string | undefined;
  readonly timeline: number;
  /** The timelines that are known to be another server's. */
  readonly foreign: ForeignRecord | undefined;
  /** The running primary that writes this timeline. */
  readonly primary: Member | undefined;
  readonly route: Route;
  readonly hasFallback: boolean;
  readonly tablespaces: readonly Tablespace[];
  /** Why it is unknown whether the copy fits. */
  readonly spaceWarning: string | undefined;
  /** The restored cluster will write into an archive that another cluster wrote until now. */
  readonly takesOverArchive: boolean;
  /** The original may keep running beside the restored cluster. */
  readonly isSeparate: boolean;
  readonly discarded: Discarded | undefined;
}

/** `missed` names the backups that were tried in vain. */
export async function survey(
  local: Instance,
  request: RestoreRequest,
  missed: readonly string[] = [],
): Promise<Survey> {
  const { dcs, scope, clock } = local.context;
  const cluster = request.from_cluster ?? scope;
  const { view } = await dcs.read(scope);
  const origin = cluster === scope ? view : (await dcs.read(cluster)).view;
  const source = await openSource(local, request, origin);
  const wal = await readWal(local, source, origin, request);
  const { catalog, timeline, primary } = wal;
  await assertVersionFits(local, view, catalog, request);
  const isOwn = isOwnBackup(view, catalog);
  if (!isOwn) assertOwnBackup(catalog, view, request, scope);
  // A copy keeps the system identifier, so neither pgBackRest nor Kornak can tell a rehearsal from the loss of the original.
  const takesOverArchive = request.inspect !== true && !isOwn && (await checkTakeover(local, request, source, catalog));
  const isSeparate = cluster !== scope || !isOriginal(request, source, isOwn);
  const discarded = checkTimeline(wal, request);
  const liveLsn = primary && (primary.data.xlogLocation ?? 0n) + catalog.segmentBytes;
  const nowMs = Date.parse(clock.wallAt());
  const all = routesIn(source, catalog, { target: request.target, timeline, backup: request.backup, liveLsn, nowMs });
  const [route = all[0], ...others] = all.filter(({ backup }) => !missed.includes(backup.label));
  const tablespaces = await source.tablespaces(route.backup);
  await assertPlaceFor(local, request);
  const spaceWarning = await assertFits(local, request, { view, bytes: route.backup.bytes, tablespaces });
  const copy = { route, tablespaces, spaceWarning };
  const hasFallback = others.length > 0;
  return { ...wal, ...copy, view, origin, source, hasFallback, takesOverArchive, isSeparate, discarded };
}

async function assertVersionFits(
  local: Instance,
  view: ClusterView,
  catalog: Catalog,
  request: RestoreRequest,
): Promise<void> {
  if (request.inspect !== true) await assertSparesKept(local, view, catalog.systemId);
  // A drill can check the files of a backup even without the programs for it.
  if (local.drill === undefined) await assertVersion(local, view, catalog, request);
}

/** A target that is out of reach may be in a repository that could not be read. */
function routesIn({ notes = [] }: BackupSource, catalog: Catalog, wish: RouteWish): ReturnType<typeof routesTo> {
  try {
    return routesTo(catalog, wish);
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    throw new Refusal({ ...error.problem, message: [error.problem.message, ...notes].join('. ') });
  }
}

function isOwnBackup(view: ClusterView, { systemId, successorId = systemId }: Catalog): boolean {
  return [systemId, successorId].some((id) => id === view.initialize.value) || isOfUpgradedCluster(view, systemId);
}

/** A copy that is refreshed from its original's base backup has the same system identifier, but not the same archive. */
function isOriginal(request: RestoreRequest, source: BackupSource, isSameSystem: boolean): boolean {
  return request.take_over_archive === true || (isSameSystem && source.isOwnArchive);
}

/** Throws Refusal for a time that is known to have been discarded, unless the request names a timeline. */
function checkTimeline(
  { catalog, timeline: followed, primary, foreign }: Pick<Survey, 'catalog' | 'timeline' | 'primary' | 'foreign'>,
  { target, timeline }: RestoreRequest,
): Discarded | undefined {
  const isLatest = primary !== undefined || foreign?.own === followed;
  const discarded = target.kind === 'time' ? discardedAt(catalog, followed, target.value, isLatest) : undefined;
  if (discarded !== undefined && discarded.ifBeyond === undefined && timeline === undefined)
    throw new Refusal(discarded.problem);
  return discarded;
}

/** Whether a new cluster would write into an archive of the original. Throws Refusal unless the request confirms that. */
async function checkTakeover(
  local: Instance,
  request: RestoreRequest,
  source: BackupSource,
  { systemId }: Catalog,
): Promise<boolean> {
  const archiveInUse = async (): Promise<string | undefined> => {
    if (source.isOwnArchive) return source.description;
    return request.from_basebackup === undefined ? undefined : ownStanzaOf(local, systemId);
  };
  // The repository may have been lost with the original, and must not prevent a restore that does not need it.
  if (request.take_over_archive === true)
    return archiveInUse().then(
      (archive) => archive !== undefined,
      () => true,
    );
  const archive = await archiveInUse();
  if (archive === undefined) return false;
  throw new Refusal(RESTORE_ERRORS.archiveInUse({ cluster: local.context.scope, source: archive }));
}

/** A source keeps its first listing, so this opens another one. */
export async function currentCatalog(
  local: Instance,
  request: RestoreRequest,
  { origin, timeline }: Survey,
): Promise<Catalog> {
  return (await openSource(local, request, origin)).catalog(timeline);
}

async function openSource(local: Instance, request: RestoreRequest, origin: ClusterView): Promise<BackupSource> {
  const { scope } = local.context;
  const { from_cluster: cluster = scope, from_basebackup: dir, wal_archive: archive = '' } = request;
  const source =
    dir === undefined ? await repositorySource(local, cluster, origin, request) : baseBackupSource(local, dir, archive);
  if (cluster !== scope && request.inspect !== true && source.isOwnArchive)
    throw new Refusal(RESTORE_ERRORS.sharedArchive({ cluster: scope, source: cluster }));
  assertMovable(local, source.archiveMoves);
  return source;
}

/** The default timeline is that of the running primary, or else the newest one that the archive or this member has, unless that is foreign. */
async function readWal(local: Instance, source: BackupSource, origin: ClusterView, request: RestoreRequest) {
  const newest = await source.catalog();
  const wanted = requestedTimeline(newest, request);
  const localWalDir = await walDirectoryOf(local, newest.systemId);
  const withLocal = (stored: Catalog): Promise<Catalog> =>
    localWalDir === undefined
      ? Promise.resolve(upTo(stored, local.drill?.lastSegment))
      : withLocalWal(stored, localWalDir);
  const all = await withLocal(newest);
  const leader = origin.initialize.value === newest.systemId ? runningPrimary(origin) : undefined;
  const foreign = source.isOwnArchive
    ? recordedForeign(local.context.keysOf('backup'), origin, newest.systemId)
    : undefined;
  const timeline = wanted ?? leader?.data.timeline ?? newestOwnTimeline(all, foreign);
  const stored = isCompleteFor(all, timeline) ? newest : await source.catalog(timeline);
  const catalog = stored === newest ? all : await withLocal(stored);
  const primary = leader?.data.timeline === timeline ? leader : undefined;
  return { catalog, archived: stored.segments, localWalDir, timeline, primary, foreign };
}

function newestOwnTimeline(catalog: Catalog, foreign: ForeignRecord | undefined): number {
  const newest = newestTimeline(catalog);
  return foreign !== undefined && isForeign(newest, foreign, catalog) ? foreign.own : newest;
}

function requestedTimeline({ backups }: Catalog, { target, timeline }: RestoreRequest): number | undefined {
  return target.kind === 'backup' ? backups.findLast((each) => isCalled(each, target.value))?.timeline : timeline;
}

function isCompleteFor({ unlisted, histories }: Catalog, timeline: number): boolean {
  return (unlisted?.size ?? 0) === 0 && (timeline === 1 || histories.has(timeline));
}

/** Segments are archived in parallel, so the newest ones may have gaps that are about to be filled. */
function upTo(catalog: Catalog, lastSegment: string | undefined): Catalog {
  if (lastSegment === undefined) return catalog;
  return {
    ...catalog,
    segments: new Map([...catalog.segments].filter(([name]) => name <= lastSegment)),
    unlisted: new Set([...(catalog.unlisted ?? [])].filter((directory) => directory <= lastSegment)),
  };
}

export function runningPrimary(view: ClusterView): Member | undefined {
  const leader = leaderMember(view);
  return leader?.data.role === 'primary' && leader.data.state === 'running' ? leader : undefined;
}

/** The catalog of a base backup has the system identifier of its WAL archive. Only the extracted copy shows the backup's own. */
export function assertSameSystem(
  { context }: Instance,
  found: Survey,
  request: RestoreRequest,
  systemId: string,
): void {
  const { view, catalog, source } = found;
  if (systemId === catalog.systemId) return;
  assertOwnBackup({ systemId }, view, request, context.scope);
  const reason = `its system identifier is ${catalog.systemId}, but the backup's is ${systemId}`;
  const dir = request.wal_archive ?? source.description;
  throw new Refusal(RESTORE_ERRORS.archiveUnreadable({ dir, member: context.name, reason }));
}

function assertOwnBackup(
  { systemId }: Pick<Catalog, 'systemId'>,
  view: ClusterView,
  request: RestoreRequest,
  cluster: string,
): void {
  const ours = view.initialize.value ?? '';
  if (request.from_cluster === undefined && ours !== '' && ours !== systemId)
    throw new Refusal(RESTORE_ERRORS.foreignBackup({ theirs: systemId, ours, cluster }));
}

async function walDirectoryOf(
  { dataDir, scratchDir, member }: Instance,
  systemId: string,
): Promise<string | undefined> {
  const walDir = join(scratchDir === undefined ? dataDir : member.dataDir, 'pg_wal');
  const [oldest] = await segmentNamesIn(walDir).catch(() => []);
  const header = oldest === undefined ? undefined : await segmentHeader(join(walDir, oldest));
  return header?.systemId === systemId ? walDir : undefined;
}

/** A copy for inspection never takes the place of the data directory, so that may be a mount point. */
async function assertPlaceFor({ dataDir, scratchDir }: Instance, { inspect }: RestoreRequest): Promise<void> {
  if (scratchDir !== undefined) return;
  const reason = await whyNotRenamable(inspect === true ? parked(dataDir, 'inspect') : dataDir);
  if (reason !== undefined) throw new Refusal(RESTORE_ERRORS.cannotRename({ dir: dataDir, reason }));
}
