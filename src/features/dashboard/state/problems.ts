// The problems that decide the headline: what the members have reported, corrected by the dashboard's own, newer snapshot.
import { masked } from '../../../core/settings/mask.ts';
import { holderOf } from '../../alerts/holds.ts';
import { type ConditionName, CONDITIONS, isAlertName, isConditionName } from '../../health/catalog.ts';
import type { Snapshot } from '../../health/snapshot.ts';
import { type Finding, isOutdated, keyOf, type Subject, type Verdict } from '../../health/verdict.ts';
import type { Issue, Reports } from '../protocol.ts';

/** These cannot wait for the next report of a member. */
export const LIVE: readonly ConditionName[] = [
  'no_primary',
  'multiple_primaries',
  'commits_blocked',
  'no_replica_streaming',
  'no_sync_standby',
];

export interface OpenProblem extends Pick<Issue, 'level' | 'title' | 'fix'> {
  readonly subject: string;
  readonly detail: string;
  readonly hurtsClients?: boolean | undefined;
}

/** One for each cause. Advice counts only if it is critical, and what is silenced or held does not count. */
export function openProblems(live: Verdict, snapshot: Snapshot, reports: Partial<Reports>): readonly OpenProblem[] {
  const [alerts = [], findings = []] = [reports.alerts, reports.findings].map((it) =>
    it?.state === 'ok' ? it.value : [],
  );
  const known = new Map(
    alerts.flatMap((it) => [it, ...(it.consequences ?? [])]).map((it) => [it.subject ?? it.title, it]),
  );
  const isExcused = (subject: string): boolean => {
    const alert = known.get(subject);
    const parsed = parse(subject);
    if (alert !== undefined) return alert.isSilenced === true || alert.heldBy !== undefined;
    return parsed !== undefined && holderOf(parsed, snapshot.operations ?? []) !== undefined;
  };
  const reported = [...findings, ...alerts]
    .flatMap((it) => (isExcused(it.subject ?? it.title) ? (it.consequences ?? []) : [it]))
    .flatMap((issue): readonly OpenProblem[] => {
      const { level, title, subject = title, fix, evidence } = issue;
      const parsed = parse(subject);
      const isAlert = known.get(subject) === issue;
      const detail = isAlert ? evidence.join('; ') : title;
      if (parsed === undefined) return level === 'critical' || isAlert ? [{ subject, level, title, fix, detail }] : [];
      const counts =
        (level === 'critical' || isAlertName(parsed.alert)) &&
        !(LIVE.includes(parsed.alert) && isOutdated(parsed, live, snapshot));
      return counts ? [{ ...openProblemOf({ ...parsed, summary: detail }), fix }] : [];
    });
  const current = live.findings.filter(({ alert }) => alert !== 'multiple_primaries').map(openProblemOf);
  const open = [...reported, ...current].filter(({ subject, level }) => level !== 'info' && !isExcused(subject));
  return [...new Map(open.map((each) => [each.subject, each])).values()].toSorted(
    (a, b) => Number(b.hurtsClients ?? false) - Number(a.hurtsClients ?? false),
  );
}

const LEVELS: readonly Issue['level'][] = ['critical', 'warning', 'info'];

/**
 * The Overview's list. A problem has doctor's evidence and commands, and the state of its alert. One that doctor has not reported
 * yet comes from its alert, or else from the `live` verdict.
 */
export function problemList(live: Verdict, snapshot: Snapshot, reports: Partial<Reports>): readonly Issue[] {
  const isCurrent = ({ subject = '', heldBy }: Issue): boolean => {
    const parsed = parse(subject);
    if (parsed === undefined || heldBy !== undefined || !LIVE.includes(parsed.alert)) return true;
    return live.findings.some((finding) => keyOf(finding) === subject) || !isOutdated(parsed, live, snapshot);
  };
  const alerts = reports.alerts?.value ?? [];
  const findings = reports.findings?.value ?? [];
  const diagnosed = findings.map((finding) => withAlertState(finding, findIssue(alerts, finding.subject)));
  const reported = retained([...diagnosed, ...retained(alerts, (it) => !findIssue(findings, it.subject))], isCurrent);
  const unreported = live.findings
    .filter((finding) => holderOf(finding, snapshot.operations ?? []) === undefined)
    .map(openProblemOf)
    .filter(({ subject }) => !findIssue(reported, subject))
    .map(({ subject, level, title, fix, detail }) => ({
      subject,
      level,
      title,
      fix,
      evidence: [detail],
      commands: [],
    }));
  return [...unreported, ...reported].toSorted((a, b) => LEVELS.indexOf(a.level) - LEVELS.indexOf(b.level));
}

/** The consequences of an issue that is left out take its place. */
function retained(issues: readonly Issue[], isWanted: (issue: Issue) => boolean): readonly Issue[] {
  return issues.flatMap((issue) => {
    const consequences = issue.consequences?.filter(isWanted) ?? [];
    return isWanted(issue) ? [{ ...issue, consequences }] : consequences;
  });
}

function findIssue(issues: readonly Issue[], subject: string | undefined): Issue | undefined {
  const all = issues.flatMap((issue) => [issue, ...(issue.consequences ?? [])]);
  return subject === undefined ? undefined : all.find((issue) => issue.subject === subject);
}

/** Gives a finding the title of its condition, as an alert has it. */
function withAlertState(finding: Issue, alert: Issue | undefined): Issue {
  const parsed = parse(finding.subject ?? '');
  if (parsed === undefined) return finding;
  const { since, isSilenced, heldBy, runbook } = alert ?? {};
  return {
    ...finding,
    level: heldBy === undefined ? finding.level : 'info',
    title: `${CONDITIONS[parsed.alert].title}${parsed.member && ` (${parsed.member})`}`,
    evidence: [finding.title, ...finding.evidence],
    since,
    isSilenced,
    heldBy,
    runbook,
  };
}

/** Undefined for a condition of another version. */
function parse(subject: string): Subject | undefined {
  const [alert = '', member = ''] = subject.split('/');
  return isConditionName(alert) ? { alert, member } : undefined;
}

function openProblemOf(finding: Finding): OpenProblem {
  const { severity: level, title, hint, hurtsClients } = CONDITIONS[finding.alert];
  return {
    subject: keyOf(finding),
    level,
    title,
    fix: finding.hint ?? hint,
    hurtsClients,
    detail: masked(finding.summary),
  };
}
