// The overview, and its one sentence: is the cluster healthy, and would a failover now lose data?
import { type Contender, contenders } from '../../../core/explain/candidates.ts';
import { whyNoPrimary } from '../../../core/explain/no-primary.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import type { PeerStatus } from '../../../core/model/observation.ts';
import { seen, type Seen, unknown } from '../../../core/model/seen.ts';
import { sizeText } from '../../../core/model/units.ts';
import { decodeDynamicConfig, type DynamicConfig } from '../../../core/settings/dynamic-config.ts';
import type { MemberRow, Overview, Verdict } from '../protocol.ts';
import { type ClusterFacts, leaderOf, memberRows } from './members.ts';

export interface OverviewFacts extends ClusterFacts {
  readonly now: number;
  readonly etcdSeenAt: number | undefined;
  /** Active alerts that are not silenced, and critical findings of `doctor`. */
  readonly issueCount: number;
  /** The alerts or the findings could not be read, so there may be more issues. */
  readonly hasFailedChecks: boolean;
}

interface Situation extends OverviewFacts {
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
const NAMES = new Intl.ListFormat('en');

export function overviewOf(facts: OverviewFacts): Overview {
  const { view, isEtcdReachable, probes } = facts;
  const config = view?.config.value ?? DEFAULT_CONFIG;
  const members = memberRows(facts);
  const leaderName = leaderOf(facts);
  const leader = members.find(({ name }) => name === leaderName);
  const field = view === undefined ? [] : electionField(view, config, facts);
  return {
    verdict: verdictOf({ ...facts, config, members, leader, field }),
    leader: leaderName,
    members,
    candidates: field.filter(({ rank }) => rank !== undefined).map(({ name }) => name),
    synchronousMode: config.synchronousMode,
    isPaused: config.paused,
    etcd: {
      isReachable: isEtcdReachable,
      isFailsafe: [...probes.values()].some(({ answer }) => answer?.isFailsafe),
      lastSeenAt: isEtcdReachable ? undefined : facts.etcdSeenAt,
    },
    configRevision: view?.config.revision ?? 0,
  };
}

/** Ranks the replicas with the function that the members use in an election. */
function electionField(view: ClusterView, config: DynamicConfig, { probes }: ClusterFacts): readonly Contender[] {
  const peers = new Map<string, Seen<PeerStatus>>();
  for (const [name, { answer, why }] of probes)
    peers.set(
      name,
      answer?.status === undefined ? unknown(why ?? `its state is ${answer?.state}`) : seen(answer.status, 0),
    );
  return contenders({
    view: { ...view, members: view.members.filter(({ name }) => name !== view.leader?.name) },
    peers,
    maximumLagBytes: config.maximumLagOnFailoverBytes,
    checkTimeline: config.checkTimeline,
  });
}

function verdictOf(situation: Situation): Verdict {
  const outage = splitBrain(situation) ?? noService(situation);
  if (outage !== undefined) return outage;
  const outlook = outlookOf(situation);
  const trouble = troubleOf(situation);
  const isSafe = outlook.clause === NO_LOSS;
  const joint = (trouble === undefined) === isSafe ? 'and' : 'but';
  return {
    level: trouble === undefined && !outlook.isDegraded ? 'ok' : 'warning',
    sentence: `${trouble ?? `The cluster is ${outlook.isDegraded ? 'running' : 'healthy'}`}, ${joint} ${outlook.clause}.`,
    detail: outlook.detail,
  };
}

/** Only answers to the same round of probes are compared, because two rounds may straddle a switchover. */
function splitBrain({ probes }: Situation): Verdict | undefined {
  const primaries = [...probes].filter(([, { answer }]) => answer?.role === 'primary' && answer.state === 'running');
  if (new Set(primaries.map(([, { round }]) => round)).size === primaries.length) return undefined;
  return {
    level: 'critical',
    sentence: `${NAMES.format(primaries.map(([name]) => name))} are running as primary at the same time, so writes can be lost.`,
    hint: 'run "kornakctl doctor", and keep clients away from the member that does not hold the leader lock',
  };
}

function noService(situation: Situation): Verdict | undefined {
  const { view, leader, isEtcdReachable } = situation;
  if (leader?.state === 'running') return undefined;
  if (!isEtcdReachable || view === undefined)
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
  return noPrimary(view, situation);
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

function troubleOf(situation: Situation): string | undefined {
  const { isEtcdReachable, members } = situation;
  if (!isEtcdReachable) return 'The primary is running while etcd is unreachable';
  const [first, ...others] = members.filter(({ level }) => level !== 'ok');
  if (first === undefined) return reportedTrouble(situation);
  if (others.length > 0) return `${NAMES.format([first, ...others].map(({ name }) => name))} are not replicating`;
  return /failed$|^crashed$/.test(first.state) ? `${first.name} has failed` : `${first.name} is ${first.state}`;
}

function reportedTrouble({ issueCount, hasFailedChecks }: Situation): string | undefined {
  if (issueCount > 0)
    return `The cluster is running with ${issueCount} open ${issueCount === 1 ? 'problem' : 'problems'}`;
  return hasFailedChecks ? 'Some health checks could not run' : undefined;
}

const NO_LOSS = 'a failover now would lose no data';

function outlookOf(situation: Situation): Outlook {
  const { isEtcdReachable, config, field } = situation;
  if (!isEtcdReachable) return outlookWithoutEtcd(situation);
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
  return best.isVoter ? synchronousOutlook(best, situation) : asynchronousOutlook(best, situation);
}

function outlookWithoutEtcd({ probes, etcdSeenAt, now }: Situation): Outlook {
  const since = Math.max((etcdSeenAt ?? 0) + ETCD_LOSS_MS, now - ETCD_RECENT_MS);
  const [connected] = [...probes].find(([, { answer }]) => (answer?.etcdSeenAt ?? 0) > since) ?? [];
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

function synchronousOutlook(best: Contender, { view, field, leader, probes }: Situation): Outlook {
  const needed = (view?.sync.value.quorum ?? 0) + 1;
  const running = field.filter(({ name, isVoter }) => isVoter && probes.get(name)?.answer?.state === 'running').length;
  if (running < needed)
    return {
      clause: 'a failover now could not complete',
      isDegraded: true,
      detail: `An election needs ${needed} of the synchronous standbys, and ${running} can take part.`,
    };
  const commit = view?.members.find(({ name }) => name === leader?.name)?.data.kornak?.synchronousCommit;
  if (commit === 'off' || commit === 'local')
    return {
      clause: 'a failover now could lose recent commits',
      isDegraded: true,
      detail: `synchronous_commit is ${commit}, so commits do not wait for a standby.`,
    };
  return { clause: NO_LOSS, isDegraded: false, detail: `Commits are synchronous. ${best.name} would take over.` };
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
