// The verdict of kornakctl check. It describes this moment: delays and silences do not apply.
import { shownMembers } from '../../../api/status/cluster-document.ts';
import { oneLine } from '../../../core/layout/one-line.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { type AlertName, ALERTS } from '../catalog.ts';
import { type Finding, keyOf, verdictOf } from '../conditions/finding.ts';
import { listText } from '../conditions/wording.ts';
import { EMPTY_LEDGER, mergeLedgers } from '../ledger/ledger.ts';
import { rankOf } from '../ledger/queue.ts';
import { primariesOf, type Probe } from '../probe.ts';
import type { fetchReport, Report } from '../report.ts';
import { sharedSettings } from '../shared-settings.ts';
import { topologyOf } from '../topology.ts';
import type { Located } from './find-members.ts';

/** The position is the exit code. */
export const CHECK_STATES = ['OK', 'WARNING', 'CRITICAL', 'UNKNOWN'] as const;

export interface CheckResult {
  readonly state: (typeof CHECK_STATES)[number];
  readonly summary: string;
  readonly problems: readonly Finding[];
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
  const problems = problemsOf(view, probes, reports);
  const gaps = [
    ...(view === undefined ? [located.etcdError] : []),
    ...answers.flatMap(({ probe, report }) =>
      probe.isReachable && 'why' in report && report.isUnsupported !== true
        ? [`cannot check ${probe.name}: ${report.why}`]
        : [],
    ),
  ];
  const texts = problems.map(
    ({ alert, member, summary }) => `${ALERTS[alert].title}${member && ` (${member})`}: ${summary}`,
  );
  const result = (state: CheckResult['state'], parts: readonly string[]): CheckResult => ({
    state,
    summary: `${cluster}: ${listText(parts)}`,
    problems,
    performance: performanceOf(view, probes),
  });
  if (problems.some(({ alert }) => ALERTS[alert].severity === 'critical')) return result('CRITICAL', texts);
  if (problems.length > 0) return result('WARNING', texts);
  return gaps.length > 0 ? result('UNKNOWN', gaps) : result('OK', [healthyText(view, probes)]);
}

function healthyText(view: ClusterView | undefined, probes: readonly Probe[]): string {
  const mode = view?.config.value?.paused === true ? ', in maintenance mode' : '';
  const primary = probes.find(({ isPrimary }) => isPrimary)?.name ?? 'running without its agent';
  return `the primary is ${primary}, ${probes.length} ${probes.length === 1 ? 'member' : 'members'} up${mode}`;
}

/** The most severe first. A past failover or restore is not a problem. */
function problemsOf(view: ClusterView | undefined, probes: readonly Probe[], reports: readonly Report[]): Finding[] {
  const { roster } = reports.map(({ ledger }) => ledger).reduce(mergeLedgers, EMPTY_LEDGER);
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
      .map(({ name, detail }): Finding => ({
        alert: 'member_down',
        member: name,
        summary: `its agent does not answer: ${detail}`,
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
