// What the upgrade tells the operator about the affected objects. Pure.
import { firstFew } from '../../../core/basics/first-few.ts';
import { sizeText } from '../../../core/model/units.ts';
import type { Affected } from '../../../postgres/jobs/collations/affected.ts';
import { objectText, rebuildOrder, remedyLine, totalBytes } from '../../../postgres/jobs/collations/reindex.ts';

const LINES_MAX = 50;

/** Nothing if there are no lines. */
export function listed(heading: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [[heading, ...firstFew(lines, LINES_MAX)].join('\n  ')];
}

export function indexWarnings(objects: readonly Affected[], isOffline: boolean): readonly string[] {
  const rebuilt = new Set(rebuildOrder(objects, isOffline));
  const when = isOffline
    ? 'before clients resume. That time is not part of the predicted stop'
    : 'concurrently after the start. Until then, queries may give wrong answers, and unique indexes may admit duplicates. ' +
      'With --reindex-first, clients wait instead';
  return [
    ...listed(
      `These indexes (about ${sizeText(totalBytes([...rebuilt]))}) are rebuilt ${when}:`,
      [...rebuilt].map((each) => `${objectText(each)} (new ${each.reason})`),
    ),
    ...listed(
      'These are not rebuilt, and may give wrong answers after the upgrade until you act:',
      objects.filter((each) => !rebuilt.has(each)).map(remedyLine),
    ),
  ];
}
