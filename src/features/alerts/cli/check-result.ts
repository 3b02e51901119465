// The verdict of kornakctl check. It describes this moment: delays and silences do not apply, but the holds of planned work do.
import { shownMembers } from '../../../api/status/cluster-document.ts';
import { oneLine } from '../../../core/layout/one-line.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { type AlertName, ALERTS } from '../catalog.ts';
import { type Finding, keyOf, verdictOf } from '../conditions/finding.ts';
import { listText } from '../conditions/wording.ts';
import { holderOf } from '../holds.ts';
import { EMPTY_LEDGER, type Ledger, mergeLedgers } from '../ledger/ledger.ts';
import { rankOf } from '../ledger/queue.ts';
import { isActive } from '../ledger/transitions.ts';
import { primariesOf, type Probe } from '../probe.ts';
import type { fetchReport, Report } from '../report.ts';
import { sharedSettings } from '../shared-settings.ts';
import type { HeldBy } from '../status.ts';
import { topologyOf } from '../topology.ts';
import type { Located } from './find-members.ts';

/** The position is the exit code. */
export const CHECK_STATES = ['OK', 'WARNING', 'CRITICAL', 'UNKNOWN'] as const;

type HeldFinding = Finding & { readonly held_by: HeldBy };

export interface CheckResult {
  readonly state: (typeof CHECK_STATES)[number];
  readonly summary: string;
  readonly problems: readonly Finding[];
  /** The problems that planned work causes. They do not affect the state. */
  readonly held?: readonly HeldFinding[];
  readonly performance: Readonly<Record<string, number>>;
}

export interface MemberAnswer {
  readonly probe: Probe;
  readonly report: Awaited<ReturnType<typeof fetchReport>>;
}

const MOST_URGENT: ReadonlySet<AlertName> = new Set(['no_primary', 'multiple_primaries']);

export function checkResult(cluster: string, located: Located, answers: readonly MemberAnswer[]): CheckResult {
  const { view } = located;
  if (view === undefined && answers.length === 0)
    return {
      state: 'UNKNOWN',
      summary: `${cluster}: ${located.etcdError}, and no member answered`,
      problems: [],
      performance: {},
    };
  const probes = answers.map(({ probe }) => probe);
  const reports = answers.flatMap(({ report }) => ('why' in report ? [] : [report]));
  const found = problemsOf(view, probes, reports);
  const held = heldAmong(found, located, reports);
  const problems = found.filter((problem) => !held.some((each) => keyOf(each) === keyOf(problem)));
  const gaps = [
    ...(view === undefined ? [located.etcdError] : []),
    ...answers.flatMap(({ probe, report }) =>
      probe.isReachable && 'why' in report && report.isUnsupported !== true
        ? [`cannot check ${probe.name}: ${report.why}`]
        : [],
    ),
  ];
  const texts = problems.map((problem) => `${titleOf(problem)}: ${problem.summary}`);
  const notes = held.map((each) => `${titleOf(each)} is expected during the ${each.held_by.kind}`);
  const result = (state: CheckResult['state'], parts: readonly string[]): CheckResult => ({
    state,
    summary: `${cluster}: ${listText([...parts, ...notes])}`,
    problems,
    held,
    performance: performanceOf(view, probes),
  });
  if (problems.some(({ alert }) => ALERTS[alert].severity === 'critical')) return result('CRITICAL', texts);
  if (problems.length > 0) return result('WARNING', texts);
  return gaps.length > 0 ? result('UNKNOWN', gaps) : result('OK', held.length > 0 ? [] : [healthyText(view, probes)]);
}

function titleOf({ alert, member }: Finding): string {
  return `${ALERTS[alert].title}${member && ` (${member})`}`;
}

/** Only the members know how long a problem has lasted. They fire its alert when it exceeds the hold's limit. */
function heldAmong(problems: readonly Finding[], located: Located, reports: readonly Report[]): readonly HeldFinding[] {
  if (located.view === undefined || reports.length === 0) return [];
  const firing = new Set(ledgerOf(reports).incidents.filter(isActive).map(keyOf));
  return problems.flatMap((problem) => {
    const holder = holderOf(problem, located.operations ?? []);
    return holder === undefined || firing.has(keyOf(problem)) ? [] : [{ ...problem, held_by: holder }];
  });
}

function ledgerOf(reports: readonly Report[]): Ledger {
  return reports.map((report) => report.ledger).reduce(mergeLedgers, EMPTY_LEDGER);
}

function healthyText(view: ClusterView | undefined, probes: readonly Probe[]): string {
  const mode = view?.config.value?.paused === true ? ', in maintenance mode' : '';
  const primary = probes.find(({ isPrimary }) => isPrimary)?.name ?? 'running without its agent';
  return `the primary is ${primary}, ${probes.length} ${probes.length === 1 ? 'member' : 'members'} up${mode}`;
}

/** The most severe first. A past failover or restore is not a problem. */
function problemsOf(view: ClusterView | undefined, probes: readonly Probe[], reports: readonly Report[]): Finding[] {
  const { roster } = ledgerOf(reports);
  const shared = sharedSettings(view);
  const limits = { ...shared, replicaLagBytes: reports[0]?.replicaLagBytes ?? shared.replicaLagBytes };
  const own = verdictOf({
    nowMs: Date.now(),
    limits: () => limits,
    view,
    probes,
    topology: view && topologyOf(view, roster),
  });
  // The command's own reading is newer than the members'. But only they can find a primary whose agent has left the cluster.
  const hasMissing = roster.some(({ name, isForgotten }) => !isForgotten && !probes.some((each) => each.name === name));
  const isDecided = (finding: Finding): boolean =>
    own.covers(finding) && !(finding.alert === 'multiple_primaries' && hasMissing);
  const all: readonly Finding[] = [
    ...reports
      .flatMap(({ findings }) => findings)
      .filter((each) => ALERTS[each.alert].severity !== 'info' && !isDecided(each)),
    ...own.findings,
    ...probes
      .filter(({ isReachable }) => !isReachable)
      .map(({ name, detail, isLate }): Finding => ({
        alert: 'member_down',
        member: name,
        summary: isLate === true ? `its agent ${detail}, and may only be slow` : `its agent does not answer: ${detail}`,
      })),
  ];
  const urgency = (finding: Finding): number => rankOf(finding) + Number(MOST_URGENT.has(finding.alert));
  return [...new Map(all.map((finding) => [keyOf(finding), finding])).values()].toSorted(
    (a, b) => urgency(b) - urgency(a),
  );
}

function performanceOf(view: ClusterView | undefined, probes: readonly Probe[]): CheckResult['performance'] {
  const lags = (view === undefined ? [] : shownMembers(view)).flatMap(({ lags: shown }) =>
    shown === undefined || shown.replay === 'unknown' ? [] : [Number(shown.replay.lag)],
  );
  return {
    primaries: primariesOf(probes).length,
    members: probes.filter(({ isReachable }) => isReachable).length,
    streaming: probes.filter(({ isStreaming }) => isStreaming).length,
    ...(lags.length > 0 && { lag_bytes: Math.max(...lags) }),
  };
}

/** Nagios takes everything after the first `|` as performance data. */
export function checkLine({ state, summary, performance }: CheckResult): string {
  const values = Object.entries(performance).map(([name, value]) => `${name}=${value}`);
  return `${state} - ${oneLine(summary).replaceAll('|', '/')}${values.length === 0 ? '' : ` | ${values.join(' ')}`}`;
}
