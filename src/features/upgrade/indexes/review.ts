// Decides what the operator must choose or accept about the affected objects, and what the plan says about them. Pure.
import { durationText, sizeText } from '../../../core/model/units.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { Affected } from '../../../postgres/jobs/collations/affected.ts';
import { objectText, rebuildOrder, remedyLine, totalBytes } from '../../../postgres/jobs/collations/reindex.ts';
import type { UpgradeRequest } from '../protocol.ts';
import { type IndexSize, rebuildMs } from './estimate.ts';
import { listed } from './report.ts';

export interface IndexFindings {
  readonly request: UpgradeRequest;
  readonly affected: readonly Affected[];
  /** Of the indexes that are rebuilt before the start. */
  readonly sizes: readonly IndexSize[];
  /** The estimated stop without the rebuild. */
  readonly stopMs: number;
  /** How long clients can wait. */
  readonly limitMs: number;
  readonly wal: { readonly member: string; readonly dir: string; readonly freeBytes: number };
}

export interface IndexReview {
  readonly problems: readonly Problem[];
  readonly warnings: readonly string[];
  /** Undefined if nothing is rebuilt before the start. */
  readonly reindexMs: number | undefined;
}

export function reviewIndexes(findings: IndexFindings): IndexReview {
  const { request, affected, sizes } = findings;
  const isFirst = request.reindex_later !== true;
  const rebuilt = new Set(rebuildOrder(affected, isFirst));
  const stale = affected.filter((each) => !rebuilt.has(each)).map(remedyLine);
  const when = isFirst
    ? 'before clients resume'
    : 'concurrently after the start. Until then, queries may give wrong answers, and unique indexes may admit duplicates';
  const unaccepted = request.accept_stale === true ? [] : listed('', stale);
  return {
    reindexMs: sizes.length === 0 ? undefined : rebuildMs(sizes),
    problems: [
      ...(sizes.length === 0 ? [] : [...spaceProblems(findings), ...timeProblems(findings)]),
      ...unaccepted.map((objects) => UPGRADE_ERRORS.staleObjects({ objects })),
    ],
    warnings: [
      ...listed(
        `These indexes (about ${sizeText(totalBytes([...rebuilt]))}) are rebuilt ${when}:`,
        [...rebuilt].map((each) => `${objectText(each)} (new ${each.reason})`),
      ),
      ...listed('These are not rebuilt, and may give wrong answers after the upgrade until you act:', stale),
    ],
  };
}

/** One index exists twice at a time. Before the start, neither a replica nor the archive takes any WAL. */
function spaceProblems({ sizes, wal: { member, dir, freeBytes } }: IndexFindings): readonly Problem[] {
  const largest = sizes.reduce((max, { indexBytes }) => Math.max(max, indexBytes), 0);
  const needed = sizes.reduce((sum, { indexBytes }) => sum + indexBytes, largest);
  if (freeBytes >= needed) return [];
  return [UPGRADE_ERRORS.noRoomToReindex({ member, dir, free: sizeText(freeBytes), needed: sizeText(needed) })];
}

function timeProblems({ request, sizes, stopMs, limitMs }: IndexFindings): readonly Problem[] {
  const totalMs = stopMs + rebuildMs(sizes);
  if (request.reindex_first === true || totalMs <= limitMs) return [];
  return [UPGRADE_ERRORS.longReindex({ stop: durationText(totalMs), limit: durationText(limitMs) })];
}
