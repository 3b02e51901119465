// The verdict of kornakctl check. It describes this moment: delays and silences do not apply, but the holds of planned work do.
import { shownMembers } from '../../../api/status/cluster-document.ts';
import type { ClusterReading } from '../../../client/client.ts';
import type { FoundMembers } from '../../../client/members/find.ts';
import { oneLine } from '../../../core/basics/one-line.ts';
import { CONDITIONS } from '../../health/catalog.ts';
import { listText } from '../../health/condition.ts';
import { sharedSettings } from '../../health/shared-settings.ts';
import { isServing, membersFrom, type MemberSnapshot, primariesOf, type Snapshot } from '../../health/snapshot.ts';
import { byCause, type Finding, isOutdated, keyOf, verdictOf } from '../../health/verdict.ts';
import { holderOf } from '../holds.ts';
import { EMPTY_LEDGER, type Ledger, mergeLedgers } from '../ledger/ledger.ts';
import { isActive } from '../ledger/transitions.ts';
import type { fetchReport, Report } from '../report.ts';
import type { HeldBy } from '../status.ts';

/** The position is the exit code. */
export const CHECK_STATES = ['OK', 'WARNING', 'CRITICAL', 'UNKNOWN'] as const;

type HeldFinding = Finding & { readonly held_by: HeldBy };

export interface CheckResult {
  readonly state: (typeof CHECK_STATES)[number];
  readonly summary: string;
  readonly problems: readonly (Finding & { readonly caused_by?: string })[];
  /** The problems that planned work causes. They do not affect the state. */
  readonly held?: readonly HeldFinding[];
  /** What could not be checked. */
  readonly skipped?: readonly string[];
  readonly performance: Readonly<Record<string, number>>;
}

export interface MemberAnswer {
  readonly probe: MemberSnapshot;
  readonly report: Awaited<ReturnType<typeof fetchReport>>;
}

export interface Located extends Pick<FoundMembers, 'cluster' | 'etcdError' | 'isComplete'> {
  readonly reading: Pick<ClusterReading, 'view' | 'operations'> | undefined;
}

export function checkResult(located: Located, answers: readonly MemberAnswer[]): CheckResult {
  const { cluster, etcdError } = located;
  if (etcdError !== undefined && answers.length === 0)
    return {
      state: 'UNKNOWN',
      summary: `${cluster}: ${etcdError}, and no member answered`,
      problems: [],
      performance: {},
    };
  const reports = answers.flatMap(({ report }) => ('why' in report ? [] : [report]));
  const snapshot = snapshotOf(located, answers, reports);
  const found = problemsOf(snapshot, reports);
  const held = heldAmong(found, snapshot, reports);
  const groups = byCause(found.filter((problem) => !held.some((each) => keyOf(each) === keyOf(problem))));
  const problems = groups.flatMap(({ cause, consequences }) => [
    reportedFields(cause),
    ...consequences.map((each) => ({ ...reportedFields(each), caused_by: keyOf(cause) })),
  ]);
  const gaps = [
    ...(etcdError === undefined ? [] : [etcdError]),
    ...answers.flatMap(({ probe, report }) =>
      probe.status !== undefined && 'why' in report && report.isUnsupported !== true
        ? [`cannot check ${probe.name}: ${report.why}`]
        : [],
    ),
  ];
  const texts = groups.map(
    ({ cause, consequences }) =>
      `${nameOf(cause)}: ${cause.summary}${consequences.length === 0 ? '' : ` (also: ${consequences.map(nameOf).join(', ')})`}`,
  );
  const notes = held.map((each) => `${nameOf(each)} is expected during the ${each.held_by.kind}`);
  const result = (state: CheckResult['state'], parts: readonly string[]): CheckResult => ({
    state,
    summary: `${cluster}: ${listText([...parts, ...notes])}`,
    problems,
    held,
    ...(gaps.length > 0 && { skipped: gaps }),
    performance: performanceOf(snapshot),
  });
  if (problems.some(({ alert }) => CONDITIONS[alert].severity === 'critical'))
    return result('CRITICAL', [...texts, ...gaps]);
  if (problems.length > 0) return result('WARNING', [...texts, ...gaps]);
  return gaps.length > 0 ? result('UNKNOWN', gaps) : result('OK', held.length > 0 ? [] : [healthyText(snapshot)]);
}

function reportedFields({ alert, member, summary }: Finding): Finding {
  return { alert, member, summary };
}

function nameOf({ alert, member }: Finding): string {
  return `${alert}${member && ` (${member})`}`;
}

/** Only the members know how long a problem has lasted. They fire its alert when it exceeds the hold's limit. */
function heldAmong(
  problems: readonly Finding[],
  { operations = [] }: Snapshot,
  reports: readonly Report[],
): readonly HeldFinding[] {
  if (reports.length === 0) return [];
  const firing = new Set(ledgerOf(reports).incidents.filter(isActive).map(keyOf));
  return problems.flatMap((problem) => {
    const holder = holderOf(problem, operations);
    return holder === undefined || firing.has(keyOf(problem)) ? [] : [{ ...reportedFields(problem), held_by: holder }];
  });
}

function ledgerOf(reports: readonly Report[]): Ledger {
  return reports.map((report) => report.ledger).reduce(mergeLedgers, EMPTY_LEDGER);
}

function healthyText({ view, members }: Snapshot): string {
  const mode = view?.config.value?.paused === true ? ', in maintenance mode' : '';
  const primary = members.find((member) => isServing(member))?.name ?? 'running without its agent';
  const count = members.filter(({ status }) => status !== undefined).length;
  return `the primary is ${primary}, ${count} ${count === 1 ? 'member' : 'members'} up${mode}`;
}

function snapshotOf(
  { cluster, reading, isComplete }: Located,
  answers: readonly MemberAnswer[],
  reports: readonly Report[],
): Snapshot {
  const view = reading?.view;
  const shared = sharedSettings(view);
  const probes = answers.map(({ probe }) => probe);
  return {
    cluster,
    nowMs: Date.now(),
    limits: { ...shared, replicaLagBytes: reports[0]?.replicaLagBytes ?? shared.replicaLagBytes },
    members: membersFrom(view, probes),
    mayLackMembers: !isComplete,
    view,
    roster: ledgerOf(reports).roster,
    recentMembers: reports.flatMap(({ findings }) => findings.map(({ member }) => member)),
    operations: reading?.operations?.(),
  };
}

/** A past failover or restore is not a problem. */
function problemsOf(snapshot: Snapshot, reports: readonly Report[]): readonly Finding[] {
  const own = verdictOf(snapshot);
  const reported = reports.flatMap(({ findings }) => findings).filter((each) => !isOutdated(each, own, snapshot));
  const all = [...reported, ...own.findings].filter(({ alert }) => CONDITIONS[alert].severity !== 'info');
  return [...new Map(all.map((finding) => [keyOf(finding), finding])).values()];
}

function performanceOf(snapshot: Snapshot): CheckResult['performance'] {
  const { view, members } = snapshot;
  const lags = (view === undefined ? [] : shownMembers(view)).flatMap(({ lags: shown }) =>
    shown === undefined || shown.replay === 'unknown' ? [] : [Number(shown.replay.lag)],
  );
  return {
    primaries: primariesOf(snapshot).length,
    members: members.filter(({ status }) => status !== undefined).length,
    streaming: members.filter(({ status }) => status?.replicationState === 'streaming').length,
    ...(lags.length > 0 && { lag_bytes: Math.max(...lags) }),
  };
}

/** Nagios takes everything after the first `|` as performance data. */
export function checkLine({ state, summary, performance }: CheckResult): string {
  const values = Object.entries(performance).map(([name, value]) => `${name}=${value}`);
  return `${state} - ${oneLine(summary).replaceAll('|', '/')}${values.length === 0 ? '' : ` | ${values.join(' ')}`}`;
}
