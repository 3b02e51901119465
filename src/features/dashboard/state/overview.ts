// The overview, and its one sentence: is the cluster healthy, and would a failover now lose data?
import { type Contender, contenders } from '../../../core/explain/candidates.ts';
import { whyNoPrimary } from '../../../core/explain/no-primary.ts';
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import { leaderHoldsCommits } from '../../../core/model/alone.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import type { PeerStatus } from '../../../core/model/observation.ts';
import { seen, type Seen, unknown } from '../../../core/model/seen.ts';
import { sizeText } from '../../../core/model/units.ts';
import { waitsForStandby } from '../../../core/model/waiting-commits.ts';
import { decodeDynamicConfig, type DynamicConfig } from '../../../core/settings/dynamic-config.ts';
import { HOST_ERRORS } from '../../../errors/features/host.ts';
import { type ConditionName, CONDITIONS } from '../../health/catalog.ts';
import { leaderOf, memberIn, primariesOf, type Snapshot } from '../../health/snapshot.ts';
import { verdictOf } from '../../health/verdict.ts';
import type { Issue, MemberRow, Overview, Quorum, Reports, Verdict } from '../protocol.ts';
import { memberRows } from './members.ts';
import { LIVE, type OpenProblem, openProblems, problemList } from './problems.ts';

interface Sources {
  readonly snapshot: Snapshot;
  readonly lastView: ClusterView | undefined;
  readonly etcdSeenAt: number | undefined;
  readonly reports: Partial<Reports>;
  /** No two primaries have answered the same round of probes. */
  readonly mayStraddleSwitchover: boolean;
}

interface Situation extends Sources {
  /** Undefined while etcd is unreachable. */
  readonly view: ClusterView | undefined;
  readonly quorum: Quorum | undefined;
  readonly config: DynamicConfig;
  readonly members: readonly MemberRow[];
  readonly leader: MemberRow | undefined;
  readonly field: readonly Contender[];
}

/** What a failover would do. `isDegraded` is false if that is what the configuration asks for. */
interface Outlook {
  readonly clause: string;
  readonly isDegraded: boolean;
  readonly detail?: string | undefined;
}

const DEFAULT_CONFIG = decodeDynamicConfig({}).config;
/** A member still reaches etcd if it has done so recently, and clearly after this process lost it. */
const ETCD_LOSS_MS = 5_000;
const ETCD_RECENT_MS = 30_000;
/** A new primary leaves these behind. Load, locks and data move with it. */
const OF_ONE_MACHINE: readonly ConditionName[] = [
  'primary_unhealthy',
  'primary_incompatible',
  'tablespace_unhealthy',
  'checksum_failure',
];
const OF_APPLICATIONS: readonly string[] = ['requests_failing/', 'always_failing/', 'application_silent/'];
const CHECKING: Verdict = { level: 'info', sentence: 'Checking the cluster for problems…' };
const NAMES = new Intl.ListFormat('en');

export function overviewOf(sources: Sources): Overview {
  const { snapshot, lastView: view, reports } = sources;
  const quorum = reports.quorum?.value;
  const config = view?.config.value ?? DEFAULT_CONFIG;
  const members = memberRows(snapshot);
  const leaderName = leaderOf(snapshot);
  const leader = members.find(({ name }) => name === leaderName);
  const field = view === undefined ? [] : electionField(view, config, snapshot);
  const live = verdictOf(
    snapshot,
    LIVE.filter((name) => name !== 'multiple_primaries' || !sources.mayStraddleSwitchover),
  );
  const verdict = headlineOf({ ...sources, view: snapshot.view, quorum, config, members, leader, field });
  const problems = problemList(live, snapshot, reports);
  const isChecking = [reports.alerts, reports.findings].some((report) => report?.state === 'loading');
  return {
    verdict: isChecking && verdict.level === 'ok' ? CHECKING : verdict,
    problems,
    isChecking,
    leader: leaderName,
    members,
    candidates: field.filter(isRanked).map(({ name }) => name),
    switchoverCandidates: field
      .filter((it) => isRanked(it) || mayBeNamed(it, view, config, snapshot))
      .map(({ name }) => name),
    synchronousMode: config.synchronousMode,
    isPaused: config.paused,
    mayContinueAlone: mayContinueAlone(snapshot, members, problems),
    etcd: etcdOf(sources, quorum),
    configRevision: view?.config.revision ?? 0,
  };
}

function mayContinueAlone({ view }: Snapshot, members: readonly MemberRow[], problems: readonly Issue[]): boolean {
  const isBlocked = problems
    .flatMap((it) => [it, ...(it.consequences ?? [])])
    .some(({ subject }) => subject?.startsWith('commits_blocked/'));
  const hasStandby = members.some(({ mode }) => mode === 'sync' || mode === 'quorum');
  return isBlocked && !hasStandby && leaderHoldsCommits(view) && view?.config.value?.synchronousModeStrict === false;
}

function etcdOf({ snapshot: { view, members }, etcdSeenAt }: Sources, quorum: Quorum | undefined): Overview['etcd'] {
  return {
    isReachable: view !== undefined,
    isFailsafe: members.some(({ status }) => status?.isFailsafe),
    lastSeenAt: view === undefined ? etcdSeenAt : undefined,
    degraded:
      view && quorum && quorum.healthy < quorum.size ? `${quorum.healthy} of ${quorum.size} members` : undefined,
  };
}

function isRanked({ rank }: Contender): boolean {
  return rank !== undefined;
}

/** In synchronous mode, Patroni hands over only to a synchronous standby. */
function mayBeNamed(
  { name }: Contender,
  view: ClusterView | undefined,
  config: DynamicConfig,
  snapshot: Snapshot,
): boolean {
  if (view === undefined) return false;
  const allowsAsync = leaderMember(view)?.data.kornak !== undefined;
  if (config.synchronousMode !== 'off' && !allowsAsync) return false;
  const asked = { ...view, failover: { ...view.failover, value: { candidate: name } } };
  return electionField(asked, config, snapshot).some((it) => it.name === name && isRanked(it));
}

/** Ranks the replicas with the function that the members use in an election. */
function electionField(view: ClusterView, config: DynamicConfig, { members }: Snapshot): readonly Contender[] {
  const peers = new Map<string, Seen<PeerStatus>>();
  for (const { name, status, why } of members)
    if (status?.lsn !== undefined) peers.set(name, seen(status, 0));
    else if ((status ?? why) !== undefined) peers.set(name, unknown(why ?? `its state is ${status?.state}`));
  return contenders({
    view: { ...view, members: view.members.filter(({ name }) => name !== view.leader?.name) },
    peers,
    maximumLagBytes: config.maximumLagOnFailoverBytes,
    checkTimeline: config.checkTimeline,
  });
}

function headlineOf(situation: Situation): Verdict {
  const { snapshot, mayStraddleSwitchover } = situation;
  const live = verdictOf(snapshot, LIVE);
  const has = (name: ConditionName): boolean => live.findings.some(({ alert }) => alert === name);
  if (has('multiple_primaries') && !mayStraddleSwitchover)
    return {
      level: 'critical',
      sentence: `${NAMES.format(primariesOf(snapshot))} are running as primary at the same time, so writes can be lost.`,
      hint: CONDITIONS.multiple_primaries.hint,
    };
  const isBlind = snapshot.view === undefined && situation.leader === undefined;
  if (has('no_primary') || isBlind) return noService(situation, live.findings[0]?.summary);
  const problems = openProblems(live, snapshot, situation.reports);
  const outlook = outlookOf(situation);
  const critical = problems.find(({ level }) => level === 'critical');
  const mentionsFailover = isFailoverRelevant(critical === undefined ? problems : [critical], outlook, situation);
  if (critical === undefined) return runningHeadline(troubleOf(situation, problems.length), outlook, mentionsFailover);
  return {
    level: 'critical',
    sentence: `Critical problem: ${critical.title}${mentionsFailover ? `; ${outlook.clause}` : ''}.`,
    detail: critical.detail,
    hint: critical.fix,
    isListed: true,
  };
}

/** Beside a problem, "a failover would lose no data" reads as advice. It is left out unless another primary would help. */
function isFailoverRelevant(problems: readonly OpenProblem[], outlook: Outlook, { leader }: Situation): boolean {
  if (problems.length === 0) return true;
  if (problems.every(({ subject }) => OF_APPLICATIONS.includes(subject))) return false;
  const isCured = ({ subject }: OpenProblem): boolean =>
    OF_ONE_MACHINE.some((name) => subject === `${name}/${leader?.name}`);
  return outlook.isDegraded || problems.some(isCured);
}

function runningHeadline(trouble: string | undefined, outlook: Outlook, mentionsFailover: boolean): Verdict {
  if (trouble !== undefined && !mentionsFailover) return { level: 'warning', sentence: `${trouble}.` };
  const isSafe = outlook.clause === NO_LOSS;
  const joint = (trouble === undefined) === isSafe ? 'and' : 'but';
  return {
    level: trouble === undefined && !outlook.isDegraded ? 'ok' : 'warning',
    sentence: `${trouble ?? `The cluster is ${outlook.isDegraded ? 'running' : 'healthy'}`}, ${joint} ${outlook.clause}.`,
    detail: outlook.detail,
  };
}

function noService(situation: Situation, detail: string | undefined): Verdict {
  const { view, leader } = situation;
  if (view === undefined)
    return {
      level: 'critical',
      sentence: 'Neither etcd nor a primary answers this dashboard.',
      detail: 'Unless only this machine is cut off, the cluster accepts no writes and cannot fail over.',
      hint: 'restore etcd first; "kornakctl doctor" shows the state of its members',
    };
  if (view.initialize.value === undefined && view.members.length === 0)
    return {
      level: 'critical',
      sentence: 'etcd has no data for this cluster.',
      hint: 'start its members, or check the cluster name and the namespace',
    };
  if (leader?.state !== 'running') return noPrimary(view, situation);
  return {
    level: 'critical',
    sentence: 'The cluster has no working primary.',
    detail,
    hint: CONDITIONS.no_primary.hint,
  };
}

function noPrimary(view: ClusterView, situation: Situation): Verdict {
  const { leader } = situation;
  const { reason, hint } = whyNoPrimary(view) ?? {};
  const subject = leader === undefined ? 'The cluster has no primary' : `The leader ${leader.name} is ${leader.state}`;
  const outlook = outlookOf(situation);
  return {
    level: 'critical',
    sentence: leader?.state === 'being promoted' ? `${subject}.` : `${subject}, and ${outlook.clause}.`,
    detail: reason ?? leader?.detail ?? outlook.detail,
    hint,
  };
}

function troubleOf(situation: Situation, issueCount: number): string | undefined {
  const { view, members } = situation;
  if (view === undefined) return 'The primary is running while etcd is unreachable';
  const [first, ...others] = members.filter(({ level }) => level !== 'ok');
  if (first === undefined) return reportedTrouble(situation, issueCount);
  if (others.length > 0) return `${NAMES.format([first, ...others].map(({ name }) => name))} are not replicating`;
  return /failed$|^crashed$/.test(first.state) ? `${first.name} has failed` : `${first.name} is ${first.state}`;
}

function reportedTrouble({ reports: { alerts, findings } }: Situation, issueCount: number): string | undefined {
  if (issueCount > 0)
    return `The cluster is running with ${issueCount} open ${issueCount === 1 ? 'problem' : 'problems'}`;
  // As in doctor, it is no failure that Patroni does not offer the checks.
  const hasFailedChecks = [alerts, findings].some(
    (report) => report?.state === 'failed' && report.failure?.code !== HOST_ERRORS.unsupported.code,
  );
  return hasFailedChecks ? 'Some health checks could not run' : undefined;
}

const NO_LOSS = 'a failover now would lose no data';

function outlookOf(situation: Situation): Outlook {
  const { view, config, field } = situation;
  if (view === undefined) return outlookWithoutEtcd(situation);
  if (config.paused)
    return {
      clause: 'automatic failover is off',
      isDegraded: true,
      detail: 'The cluster is in maintenance mode. Resume it to turn failover on again.',
    };
  const [best] = field;
  if (best?.rank === undefined)
    return {
      clause: 'no replica can take over',
      isDegraded: true,
      detail: field.map(({ name, bars }) => `${name}: ${bars[0]}.`).join(' ') || 'The cluster has no running replica.',
    };
  return fragileQuorum(situation) ?? (best.isVoter ? synchronousOutlook : asynchronousOutlook)(best, situation);
}

function fragileQuorum({ quorum, leader }: Situation): Outlook | undefined {
  if (leader?.state !== 'running' || quorum?.dependsOn.includes(leader.name) !== true) return undefined;
  return {
    clause: `no failover is possible if the machine of ${leader.name} fails`,
    isDegraded: true,
    detail: `etcd has ${quorum.healthy} of ${quorum.size} members, and would lose its quorum with that machine.`,
  };
}

function outlookWithoutEtcd({ snapshot: { members, nowMs: now }, etcdSeenAt }: Situation): Outlook {
  const since = Math.max((etcdSeenAt ?? 0) + ETCD_LOSS_MS, now - ETCD_RECENT_MS);
  const connected = members.find(({ status }) => (status?.etcdSeenAtMs ?? 0) > since)?.name;
  return connected === undefined
    ? {
        clause: 'no failover is possible',
        isDegraded: true,
        detail: 'Roles and lag come from the members. Everything else is the last known state.',
      }
    : {
        clause: 'the outcome of a failover is unknown',
        isDegraded: true,
        detail: `${connected} still reaches etcd, so the problem may be local to this dashboard.`,
      };
}

function synchronousOutlook(best: Contender, { view, field, leader, snapshot }: Situation): Outlook {
  const needed = (view?.sync.value.quorum ?? 0) + 1;
  const running = field.filter(
    ({ name, isVoter }) => isVoter && memberIn(snapshot, name)?.status?.state === 'running',
  ).length;
  if (running < needed)
    return {
      clause: 'a failover now could not complete',
      isDegraded: true,
      detail: `An election needs ${needed} of the synchronous standbys, and ${running} can take part.`,
    };
  const commit = view?.members.find(({ name }) => name === leader?.name)?.data.kornak?.synchronousCommit;
  if (commit !== undefined && !waitsForStandby(commit))
    return {
      clause: 'a failover now could lose recent commits',
      isDegraded: true,
      detail: `synchronous_commit is ${commit}, so commits do not wait for a standby.`,
    };
  const successor = needed > 1 ? 'The standby with the most WAL' : best.name;
  return { clause: NO_LOSS, isDegraded: false, detail: `Commits are synchronous. ${successor} would take over.` };
}

function asynchronousOutlook({ name }: Contender, { members, config }: Situation): Outlook {
  const lagBytes = members.find((member) => member.name === name)?.lagBytes ?? 0;
  const lag = lagBytes === 0 ? '' : `, and is ${sizeText(lagBytes)} behind`;
  const isIntended = config.synchronousMode === 'off';
  return {
    clause: 'a failover now could lose recent commits',
    isDegraded: !isIntended,
    detail: `${isIntended ? 'Replication is asynchronous' : 'No standby is synchronous yet'}. ${name} would take over${lag}.`,
  };
}
