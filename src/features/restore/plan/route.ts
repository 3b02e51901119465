// Chooses the backup for a target, and checks that the WAL from there to the target exists.
import type { HistoryEntry } from '../../../core/model/cluster.ts';
import { type Lsn, lsnFromText, lsnToText } from '../../../core/model/lsn.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { historyFileName } from '../../../postgres/access/formats/history-file.ts';
import { Refusal } from '../../../system/refusal.ts';
import { directoryOf, timelineOf } from '../../repository/archive-index.ts';
import { WalPath } from '../../repository/coverage.ts';
import { type Target, targetText, utcText } from '../request.ts';
import type { Catalog, CatalogBackup } from './catalog.ts';
import { isCalled, isEndOnly } from '../../repository/marks.ts';

export interface RouteWish {
  readonly target: Target;
  readonly timeline: number;
  readonly backup: string | undefined;
  /** Set if a primary is running on this timeline: the end of its current segment, which it will archive first. */
  readonly liveLsn: bigint | undefined;
  readonly nowMs: number;
}

/** A backup, and the unbroken WAL that follows it. */
export interface Route {
  readonly backup: CatalogBackup;
  readonly firstSegment: string;
  readonly lastSegment: string;
  readonly lastStoredMs: number;
  /** The end of `lastSegment`. */
  readonly endLsn: Lsn;
  /** The segment after `lastSegment`, if it is missing although later WAL exists. */
  readonly gap: string | undefined;
}

/**
 * The routes to try, in order. A name or a transaction ID may lie before the newest backup, which only recovery can tell, so
 * older backups follow. Throws Refusal if the target is certainly out of reach.
 */
export function routesTo(catalog: Catalog, wish: RouteWish): readonly [Route, ...Route[]] {
  if (wish.target.kind === 'backup') return [routeToEnd(catalog, wish.target)];
  const all = newestFirst(catalog, wish);
  const [first, ...rest] = withoutPageErrors(catalog, wish);
  if (first === undefined) return all;
  const reachesMore = ({ backup, endLsn }: Route): boolean =>
    backup.startLsn < first.backup.startLsn || endLsn > first.endLsn;
  return [first, ...rest, ...all.filter((route) => route.backup.hasPageErrors === true && reachesMore(route))];
}

/** Needs only the backup's own WAL, and no history file. */
function routeToEnd(catalog: Catalog, target: Target): Route {
  const backup = catalog.backups.findLast((each) => isCalled(each, target.value));
  if (backup === undefined) throw noBackup(`none is named ${target.value}`);
  const path = new WalPath({ timeline: backup.timeline, history: [] }, catalog.segmentBytes);
  const start = path.numberAt(backup.startLsn);
  const last = path.numberAt(backup.stopLsn - 1n);
  const end = endOfWal(catalog, path, start, last + 1);
  const lastSegment = path.nameOf(last);
  const lastStoredMs = catalog.segments.get(lastSegment) ?? 0;
  const route = { backup, firstSegment: path.nameOf(start), lastSegment, lastStoredMs, endLsn: path.startOf(end) };
  if (end <= last) throw missing({ ...route, gap: path.nameOf(end) }, target);
  return { ...route, gap: undefined };
}

function withoutPageErrors(catalog: Catalog, wish: RouteWish): readonly Route[] {
  try {
    return newestFirst({ ...catalog, backups: catalog.backups.filter((each) => each.hasPageErrors !== true) }, wish);
  } catch (error) {
    if (error instanceof Refusal) return [];
    throw error;
  }
}

function newestFirst(catalog: Catalog, wish: RouteWish): readonly [Route, ...Route[]] {
  const { target, timeline } = wish;
  if (target.kind === 'time' && Date.parse(target.value) > wish.nowMs) throw tooLate(target, 'it is in the future');
  const history = timeline === 1 ? [] : catalog.histories.get(timeline);
  const usable = usableBackups(catalog, wish, history ?? []);
  const before = usable.filter((backup) => isBefore(backup, target));
  const [newest, ...older] = routesFrom(before.toReversed(), catalog, timeline);
  if (newest === undefined) throw tooEarly(target, usable[0]);
  if (newest.endLsn < newest.backup.stopLsn) throw missing(newest, target);
  const isOpaque = target.kind === 'name' || target.kind === 'xid';
  if (!isOpaque) assertReaches(newest, wish);
  // The end of a backup is recorded in whole seconds.
  const isClose = target.kind === 'time' && Date.parse(target.value) < newest.backup.finishedMs + 1000;
  const complete = older.filter(({ backup, endLsn }) => endLsn >= backup.stopLsn);
  return [newest, ...(isOpaque ? complete : complete.slice(0, isClose ? 1 : 0))];
}

function usableBackups(
  { backups, histories }: Catalog,
  { target, timeline, backup: label }: RouteWish,
  history: readonly HistoryEntry[],
): readonly [CatalogBackup, ...CatalogBackup[]] {
  if (backups.length === 0) throw noBackup('the repository has none yet');
  const named = backups.filter((backup) => (label === undefined ? backup.isDamaged !== true : isCalled(backup, label)));
  if (named.length === 0)
    throw noBackup(label === undefined ? 'the repository has none that is intact' : `none is named ${label}`);
  const onPath = named.filter(
    (backup) =>
      backup.timeline === timeline ||
      history.some((end) => end.timeline === backup.timeline && backup.stopLsn <= end.lsn),
  );
  // Trying years of backups whose later WAL has expired would take days.
  const [first, ...rest] = onPath.every(isEndOnly) ? onPath.slice(-1) : onPath.filter((each) => !isEndOnly(each));
  if (first !== undefined) return [first, ...rest];
  if (timeline === 1 || histories.has(timeline)) throw noBackup(`none belongs to the history of timeline ${timeline}`);
  const values = {
    target: targetText(target),
    file: historyFileName(timeline),
    lsn: `timeline ${timeline} with --timeline`,
  };
  throw new Refusal(RESTORE_ERRORS.walMissing(values));
}

export function isBefore(
  { finishedMs, stopLsn }: Pick<CatalogBackup, 'finishedMs' | 'stopLsn'>,
  { kind, value }: Target,
): boolean {
  if (kind === 'time') return finishedMs <= Date.parse(value);
  return kind !== 'lsn' || stopLsn <= (lsnFromText(value) ?? 0n);
}

function pathOf({ histories, segmentBytes }: Catalog, timeline: number): WalPath {
  return new WalPath({ timeline, history: histories.get(timeline) ?? [] }, segmentBytes);
}

/** The number of the first missing segment from `start` on. It looks no further than `limit`. */
function endOfWal({ segments, unlisted }: Catalog, path: WalPath, start: number, limit: number): number {
  for (const { directory, first, last } of path.directoriesOf({ first: start, last: limit - 1 })) {
    if (unlisted?.has(directory) === true) continue;
    for (let number = first; number <= last; number += 1) if (!segments.has(path.nameOf(number))) return number;
  }
  return limit;
}

/** WAL that reaches the next newer backup ends where that one's does, so each segment is looked up once. */
function routesFrom(backups: readonly CatalogBackup[], catalog: Catalog, timeline: number): readonly Route[] {
  const { segments } = catalog;
  const path = pathOf(catalog, timeline);
  let newest = '';
  for (const name of segments.keys()) if (name > newest && timelineOf(name) === timeline) newest = name;
  let newer = { start: Infinity, end: Infinity };
  return backups.map((backup) => {
    const start = path.numberAt(backup.startLsn);
    const reached = endOfWal(catalog, path, start, start <= newer.start ? newer.start : Infinity);
    const end = reached === newer.start ? newer.end : reached;
    newer = { start, end };
    const next = path.nameOf(end);
    const hasLater = timelineOf(next) !== timeline || path.startOf(end) < backup.stopLsn || newest > next;
    const lastSegment = path.nameOf(Math.max(start, end - 1));
    return {
      backup,
      firstSegment: path.nameOf(start),
      lastSegment,
      lastStoredMs: segments.get(lastSegment) ?? 0,
      endLsn: path.startOf(end),
      gap: hasLater ? next : undefined,
    };
  });
}

/** The first segment that recovery may need, and that was not looked for in the archive. */
export function firstUnchecked(
  { catalog, timeline, route }: { readonly catalog: Catalog; readonly timeline: number; readonly route: Route },
  { kind, value }: Target,
): string | undefined {
  if (kind === 'backup') return undefined;
  const path = pathOf(catalog, timeline);
  const targetMs = kind === 'time' ? Date.parse(value) : Infinity;
  const last = path.numberAt(kind === 'lsn' ? (lsnFromText(value) ?? 0n) : route.endLsn);
  for (let number = path.numberAt(route.backup.startLsn); number <= last; number += 1) {
    const name = path.nameOf(number);
    const storedMs = catalog.segments.get(name);
    if (storedMs === undefined) return catalog.unlisted?.has(directoryOf(name)) === true ? name : undefined;
    if (storedMs > targetMs) break;
  }
  return undefined;
}

function assertReaches(route: Route, { target, liveLsn }: RouteWish): void {
  const { kind, value } = target;
  // A segment has no commit that is later than the time at which it was stored.
  const isBeyond =
    kind === 'time' ? Date.parse(value) > route.lastStoredMs : (lsnFromText(value) ?? 0n) >= route.endLsn;
  if (route.gap !== undefined && (isBeyond || kind === 'latest')) throw missing(route, target);
  if (!isBeyond || (liveLsn !== undefined && (kind === 'time' || (lsnFromText(value) ?? 0n) <= liveLsn))) return;
  const stored = utcText(new Date(route.lastStoredMs).toISOString());
  throw tooLate(target, `the WAL ends with ${route.lastSegment}, which was stored at ${stored}`);
}

function noBackup(reason: string): Refusal {
  return new Refusal(RESTORE_ERRORS.noBackup({ reason }));
}

function tooEarly(target: Target, { label, finishedMs, stopLsn }: CatalogBackup): Refusal {
  const earliest = target.kind === 'time' ? utcText(new Date(finishedMs).toISOString()) : lsnToText(stopLsn);
  return new Refusal(RESTORE_ERRORS.targetTooEarly({ target: targetText(target), earliest, backup: label }));
}

function tooLate(target: Target, reason: string): Refusal {
  return new Refusal(RESTORE_ERRORS.targetTooLate({ target: targetText(target), reason }));
}

function missing({ gap = '', endLsn }: Route, target: Target): Refusal {
  return new Refusal(RESTORE_ERRORS.walMissing({ target: targetText(target), file: gap, lsn: lsnToText(endLsn) }));
}
