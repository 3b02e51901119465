// Names the likely causes of a period's symptoms, or says that the history does not show them.
import { listText } from '../../health/condition.ts';
import { type LoadFinding, WAIT_NAMES } from '../model.ts';
import { sum, top } from '../series.ts';
import { type Cause, STAGES } from './causes/cause.ts';
import { clientCauses } from './causes/clients.ts';
import { coldCacheCause } from './causes/cold-cache.ts';
import { machineCauses } from './causes/machine.ts';
import { spreadCause } from './causes/spread.ts';
import { busiestFinding, statementCauses } from './causes/statements.ts';
import { leadingEvent, waitCauses } from './causes/waits.ts';
import type { Evidence } from './evidence.ts';
import { type Course, nearbyMarks } from './nearby-marks.ts';
import type { Symptoms } from './symptoms.ts';
import { sentences } from './words.ts';

const FINDINGS_MAX = 3;
/** A smaller cause is left out beside the largest. */
const BESIDE_LARGEST = 0.2;

export const NO_LEADER: LoadFinding = {
  kind: 'gap',
  summary: "The leader's history is missing for most of this period.",
  query: null,
  hint: 'The cluster had no leader, or that member is down or has lost its history. The figures are incomplete.',
};

export function findingsOf(evidence: Evidence, symptoms: Symptoms, course: Course): readonly LoadFinding[] {
  const hasChanged = symptoms.state === 'worse' || symptoms.state === 'busier';
  const shared = [...waitCauses(evidence, hasChanged), ...resourceCauses(evidence, symptoms)];
  const explained = shared.flatMap(({ explains = [] }) => explains);
  const statements = hasChanged ? workCauses(evidence, explained, symptoms.state === 'worse') : [];
  // A query that reads or writes more waits for the disk, and the disk is not to blame for that.
  const ownDiskMs = sum(statements.map(({ diskMs = 0 }) => diskMs));
  const causes = ranked([
    ...outageCauses(evidence, symptoms),
    ...shared.filter(({ explains, ms }) => explains?.includes('IO') !== true || ownDiskMs <= ms / 2),
    ...statements,
    ...clientCauses(evidence),
  ]);
  const [first, ...others] = causes.map(({ finding }) => finding);
  if (symptoms.state === 'worse' && (first === undefined || (symptoms.isSlower && !explainsMost(causes, evidence))))
    return [unexplained(evidence, course), ...causes.slice(0, FINDINGS_MAX - 1).map(({ finding }) => finding)];
  if (first === undefined) return [busiestFinding(evidence) ?? []].flat();
  const changes = evidence.marks.filter(({ kind }) => kind === 'settings');
  const settings = listText(nearbyMarks(changes, course, causes[0]?.explains).map(({ text }) => text));
  return [
    { ...first, hint: sentences(settings && `Settings changed at that time: ${settings}.`, first.hint) },
    ...others,
  ];
}

function resourceCauses(evidence: Evidence, { isSlower }: Symptoms): readonly Cause[] {
  const cold = coldCacheCause(evidence);
  if (cold !== undefined) return [cold];
  return isSlower ? machineCauses(evidence) : [];
}

function workCauses(evidence: Evidence, explained: readonly string[], isWorse: boolean): readonly Cause[] {
  const named = statementCauses(evidence, explained);
  const isExplained = sum(named.map(({ ms }) => ms)) >= evidence.addedMs / 2;
  const spread = isExplained ? undefined : spreadCause(evidence, explained, isWorse);
  return spread === undefined ? named : [...named, spread];
}

/** A queue can be many times longer than what causes it, so it does not push out the smaller causes. */
function ranked(causes: readonly Cause[]): readonly Cause[] {
  // The programs that take the CPU may be the clients that add the work.
  const early = causes.filter(({ stage, finding }) => stage <= STAGES.resource && finding.kind !== 'cpu');
  const largestMs = Math.max(0, ...early.map(({ ms }) => ms));
  const queuedMs = Math.max(0, ...causes.map(({ ms }) => ms));
  const isMinor = ({ ms, stage, addsWork }: Cause): boolean =>
    ms > 0 && stage !== STAGES.outage && (ms < BESIDE_LARGEST * largestMs || (addsWork === true && ms < queuedMs / 50));
  return causes
    .filter((cause) => !isMinor(cause))
    .toSorted((a, b) => a.stage - b.stage || b.ms - a.ms)
    .slice(0, FINDINGS_MAX);
}

/** Added work also explains the slowness of the other queries, if it is a fair part of the added time. */
function explainsMost(causes: readonly Cause[], { addedMs, slowdown }: Evidence): boolean {
  if (causes.some(({ stage }) => stage === STAGES.outage)) return true;
  const workMs = sum(causes.filter(({ addsWork }) => addsWork === true).map(({ ms }) => ms));
  const victimsMs = workMs >= BESIDE_LARGEST * addedMs ? Math.max(0, slowdown.addedMs) : 0;
  return sum(causes.map(({ ms }) => ms)) + victimsMs >= addedMs / 2;
}

function outageCauses({ marks }: Evidence, { state }: Symptoms): readonly Cause[] {
  const change = marks.findLast(({ kind }) => ['failover', 'switchover', 'restart'].includes(kind));
  if (change === undefined || (change.kind !== 'failover' && state !== 'worse' && state !== 'quieter')) return [];
  const finding: LoadFinding = {
    kind: 'outage',
    summary: `There was a ${change.text}.`,
    query: null,
    hint: 'That ends the sessions on the server, and the cache may be cold afterwards. Run "kornakctl events" for the details.',
    charts: ['transactionsPerS', 'connections', 'cacheHitPercent'],
  };
  return [{ finding, stage: STAGES.failure, ms: 0 }];
}

function unexplained(evidence: Evidence, course: Course): LoadFinding {
  const { now, before, marks } = evidence;
  const growth = (wait: string): number => (now.waits[wait] ?? 0) - (before?.waits[wait] ?? 0);
  const [wait] = top(Object.keys(now.waits), growth, 1).filter((name) => growth(name) >= evidence.addedMs / 2);
  const event = wait === 'Other' ? leadingEvent(evidence, /^(?!(LW)?Lock:|IO:|IPC:SyncRep)/) : '';
  const nearby = nearbyMarks(marks, course);
  const related = marks.filter((mark) => mark.kind !== 'settings' || nearby.includes(mark));
  const changes = listText([...new Set(related.map(({ text }) => text))].toReversed());
  return {
    kind: 'unexplained',
    summary: 'The history cannot tell why.',
    query: null,
    hint: sentences(
      wait && `Most of the added time was in: ${WAIT_NAMES[wait] ?? wait}${event && ` (${event})`}.`,
      changes === undefined
        ? 'No alert or change was recorded at that time.'
        : `Alerts and changes at that time: ${changes}.`,
    ),
    charts: ['transactionsPerS', 'cpuPercent', 'diskLatencyMs'],
  };
}
