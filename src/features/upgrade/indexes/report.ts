// Which of the affected objects the upgrade rebuilds, and what it tells the operator. Pure.
import { sizeText } from '../../../core/model/units.ts';
import type { Affected } from './affected.ts';

const LINES_MAX = 50;
const REINDEX = ({ name }: Affected): string => `run: REINDEX INDEX CONCURRENTLY ${name};`;
const REMEDIES: Readonly<Record<Affected['kind'], (object: Affected) => string>> = {
  'unique index': REINDEX,
  index: REINDEX,
  'exclusion constraint': ({ name }) => `when its table can be locked, run: REINDEX INDEX ${name};`,
  leftover: ({ name }) => `run: DROP INDEX CONCURRENTLY ${name};`,
  'partition key': () => 'check that each row is still in the right partition',
  'check constraint': () => 'check that the rows still satisfy it',
  column: () => 'compute its values again with UPDATE',
  'materialized view': ({ name }) => `run: REFRESH MATERIALIZED VIEW ${name};`,
};

/** Those that enforce a constraint come first, because they admit wrong rows meanwhile. An exclusion constraint needs a lock. */
export function rebuildOrder(objects: readonly Affected[], isOffline: boolean): readonly Affected[] {
  const kinds = ['unique index', ...(isOffline ? ['exclusion constraint'] : []), 'index'];
  return kinds.flatMap((kind) => objects.filter((each) => each.kind === kind).toSorted((a, b) => a.bytes - b.bytes));
}

export function totalBytes(objects: readonly Affected[]): number {
  return objects.reduce((sum, { bytes }) => sum + bytes, 0);
}

export function objectText({ kind, name, database }: Affected): string {
  return `${kind} ${name} in database ${database}`;
}

/** Nothing if there are no lines. */
export function listed(heading: string, lines: readonly string[]): readonly string[] {
  const more = lines.length > LINES_MAX ? [`and ${lines.length - LINES_MAX} more`] : [];
  return lines.length === 0 ? [] : [[heading, ...lines.slice(0, LINES_MAX), ...more].join('\n  ')];
}

export function remedyLine(object: Affected): string {
  return `${objectText(object)} (new ${object.reason}): ${REMEDIES[object.kind](object)}`;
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
