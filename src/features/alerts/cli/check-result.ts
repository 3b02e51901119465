// The verdict of kornakctl check. It describes this moment: delays and silences do not apply.
import { shownMembers } from '../../../api/status/cluster-document.ts';
import { oneLine } from '../../../core/layout/one-line.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { type AlertName, ALERTS } from '../catalog.ts';
import { type Finding, keyOf } from '../conditions/finding.ts';
import { membersVerdict } from '../conditions/members.ts';
import { multiplePrimariesVerdict, noPrimarySummary, primariesOf, type Probe } from '../conditions/primary.ts';
import { listText } from '../conditions/wording.ts';
import { EMPTY_LEDGER, mergeLedgers } from '../ledger/ledger.ts';
import { rankOf } from '../ledger/queue.ts';
import type { fetchReport, Report } from '../report.ts';
import { sharedSettings } from '../shared-settings.ts';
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

/** The command reads etcd itself, so its view of these is newer than the members'. */
const FROM_ETCD: ReadonlySet<AlertName> = new Set(['member_down', 'replica_lagging', 'sync_degraded']);
/** The command has just asked every member for its role. */
const FROM_PROBES: ReadonlySet<AlertName> = new Set(['no_primary', 'multiple_primaries']);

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
  const outage = noPrimarySummary({ probes, view, leaderSilentMs: 0 });
  const { roster } = reports.map(({ ledger }) => ledger).reduce(mergeLedgers, EMPTY_LEDGER);
  const all: readonly Finding[] = [
    ...reports
      .flatMap(({ findings }) => findings)
      .filter(
        ({ alert }) =>
          !FROM_PROBES.has(alert) && alert !== 'failover' && alert !== 'restored' && !(view && FROM_ETCD.has(alert)),
      ),
    ...(view
      ? membersVerdict(view, roster, reports[0]?.replicaLagBytes ?? sharedSettings(view).replicaLagBytes).findings
      : []),
    ...probes
      .filter(({ isReachable }) => !isReachable)
      .map(({ name, detail }): Finding => ({
        alert: 'member_down',
        member: name,
        summary: `its agent does not answer: ${detail}`,
      })),
    ...multiplePrimariesVerdict(probes).findings,
    ...(outage === undefined ? [] : [{ alert: 'no_primary', member: '', summary: outage } as const]),
  ];
  const urgency = (finding: Finding): number => rankOf(finding) + Number(FROM_PROBES.has(finding.alert));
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
