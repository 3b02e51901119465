// Operation records as the pages show them.
import { type FinishedStep, stepText } from '../../../client/operations/rolling-restart.ts';
import { isList, textField } from '../../../core/layout/fields.ts';
import { isRecord, type JsonRecord } from '../../../core/basics/json-record.ts';
import { isUnfinished, type OperationRecord, progressText } from '../../../core/operations/record.ts';
import { masked } from '../../../core/settings/mask.ts';
import { shownProblem } from '../failure.ts';
import type { Operation } from '../protocol.ts';

export const FINISHED_SHOWN = 10;

const VIA_DASHBOARD = ' (dashboard)';
const TITLES: Readonly<Record<string, string>> = {
  'backup full': 'Full backup',
  'backup diff': 'Differential backup',
  'backup incr': 'Incremental backup',
  'edit-config': 'Change the configuration',
};

/** How records and the audit name a user of the dashboard. */
export function callerOf(user: string): string {
  return user + VIA_DASHBOARD;
}

/** Newest first. One of the dashboard's `own` records replaces the stored one, unless only that has the outcome. */
export function shownOperations(
  stored: readonly OperationRecord[],
  own: readonly OperationRecord[],
): readonly Operation[] {
  const endedLast = [...stored, ...own].toSorted(
    (a, b) => Number(a.ended_at !== undefined) - Number(b.ended_at !== undefined),
  );
  const all = [...new Map(endedLast.map((record) => [record.id, record])).values()];
  // A resumed operation is shown through its successor, and a step through its parent unless it outlives that.
  const isCovered = (record: OperationRecord): boolean =>
    all.some(
      (it) => it.resumes === record.id || (it.id === record.parent && (isUnfinished(it) || !isUnfinished(record))),
    );
  return all
    .filter((record) => !isCovered(record))
    .toSorted((a, b) => b.started_at.localeCompare(a.started_at))
    .filter((record, index) => isUnfinished(record) || index < FINISHED_SHOWN)
    .map(shownOperation);
}

export function shownOperation(record: OperationRecord): Operation {
  const { id, kind, detail, state, progress, problem, recovery } = record;
  const name = detail === undefined ? kind : `${kind} ${detail}`;
  return {
    id,
    kind: kind === 'rolling restart' ? 'restart' : kind,
    title: TITLES[name] ?? name.charAt(0).toUpperCase() + name.slice(1),
    user: record.requested_by.replace(VIA_DASHBOARD, ''),
    startedAt: Date.parse(record.started_at) || undefined,
    endedAt: Date.parse(record.ended_at ?? '') || undefined,
    state,
    progress: progress && { text: masked(progressText(progress)), fraction: progress.fraction },
    lines: [...warningLines(record.data?.['shortfalls']), ...linesOf(record)],
    failure: problem && shownProblem(problem),
    recovery: state === 'running' ? undefined : recovery,
  };
}

/** What it has done so far. */
function linesOf({ kind, data, result }: OperationRecord): readonly string[] {
  const { leader, backup, warnings } = isRecord(result) ? result : {};
  if (kind === 'switchover' && typeof leader === 'string') return [`${leader} is the leader now`];
  if (kind === 'backup' && isRecord(backup)) return [`Created backup ${textField(backup, 'label')}`];
  if (kind !== 'rolling restart') return [];
  return [
    ...recordsIn(data?.['steps']).map((step) => stepText(step as unknown as FinishedStep)),
    ...warningLines(warnings),
  ];
}

function warningLines(warnings: unknown): readonly string[] {
  return recordsIn(warnings).map((warning) => `Warning: ${textField(warning, 'message')}`);
}

function recordsIn(list: unknown): readonly JsonRecord[] {
  return isList(list) ? list.filter(isRecord) : [];
}
