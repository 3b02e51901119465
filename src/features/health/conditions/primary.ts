// The cluster has exactly one primary.
import { isRunningPrimary } from '../../../client/members/roles.ts';
import { whyNoPrimary } from '../../../core/explain/no-primary.ts';
import { holdsCommits } from '../../../core/model/alone.ts';
import { isDemotedForSwitch } from '../../../core/model/cluster-switch.ts';
import { assessed, type Conditions, listText, type Symptom, type Symptoms, wholeCluster } from '../condition.ts';
import { agentUnit, ctl, sentence, startUnit } from '../fixes.ts';
import {
  frozenLeader,
  isPaused,
  isServing,
  isSilent,
  leaderOf,
  memberIn,
  type MemberSnapshot,
  primariesOf,
  type Snapshot,
} from '../snapshot.ts';
import { areOthersStopped, isolation, missingAddress } from './isolation.ts';
import { silentAgent } from './members.ts';

export const PRIMARY_CONDITIONS = {
  no_primary: {
    title: 'no primary',
    severity: 'critical',
    about: 'cluster',
    ids: ['no-primary', 'member-unreachable'],
    hint: 'run "kornakctl list" to see what prevents a failover',
    hurtsClients: true,
    detect: wholeCluster((snapshot) => unusableLeader(snapshot) ?? availability(snapshot).outage),
  },
  member_isolated: {
    title: 'cut off from the cluster',
    severity: 'critical',
    about: 'member',
    hint: 'run "kornakctl list" on another host before you force a failover; if it shows a primary, check the network of this member',
    delay: 'short',
    heldWith: 'no_primary',
    detect(snapshot) {
      const observer = snapshot.history?.observer;
      return observer === undefined ? [] : assessed(observer, availability(snapshot).isolated);
    },
  },
  multiple_primaries: {
    title: 'more than one primary',
    severity: 'critical',
    about: 'cluster',
    hint: 'keep clients away from the member without the leader lock, then run "kornakctl doctor"',
    hurtsClients: true,
    isNeverHeld: true,
    delay: 'short',
    detect: wholeCluster(multiplePrimaries),
  },
} satisfies Conditions;

function asked({ members }: Snapshot): readonly MemberSnapshot[] {
  return members.filter((member) => member.status !== undefined || isSilent(member));
}

/** A leader needs etcd's quorum or failsafe grants. A WAL receiver shows a dead one as streaming until wal_receiver_timeout. */
function isLeaderUnconfirmed(snapshot: Snapshot): boolean {
  const { view, etcd, members } = snapshot;
  if (view !== undefined || etcd?.has_quorum !== false || isPaused(snapshot)) return false;
  const hasSignOfLeader = members.some(({ status, etcdError, doesServerAnswer }) =>
    status === undefined ? doesServerAnswer === true : status.isFailsafe || typeof etcdError !== 'string',
  );
  return !hasSignOfLeader && etcd.endpoints.some(({ state }) => state === 'no-quorum');
}

/** For each member that knows its state, whether it streams. */
function streaming(snapshot: Snapshot): readonly boolean[] {
  const isStale = isLeaderUnconfirmed(snapshot);
  return snapshot.members.flatMap(({ status }) =>
    status === undefined || status.state === 'unknown' ? [] : [status.replicationState === 'streaming' && !isStale],
  );
}

/** A member whose agent does not answer may still accept writes, so the alert is not resolved meanwhile. */
function multiplePrimaries(snapshot: Snapshot): Symptoms {
  const { members, view, unmanagedPrimaries = [] } = snapshot;
  const unmanaged = new Map(
    unmanagedPrimaries
      .filter(({ member }) => memberIn(snapshot, member)?.status === undefined)
      .map(({ member, address }) => [member, address]),
  );
  const names = [...primariesOf(snapshot), ...unmanaged.keys()].toSorted();
  if (names.length < 2) return asked(snapshot).length === 0 || members.some(isSilent) ? undefined : [];
  const leaders = members.filter((member) => isServing(member, view));
  const lock = leaders.length === 1 ? `; ${leaders[0]?.name} holds the leader lock` : '';
  return [
    {
      summary: `${names.join(' and ')} run as primaries${lock}`,
      ...multiplePrimariesAdvice(names, unmanaged, snapshot),
    },
  ];
}

/** `unmanaged` has the addresses of the primaries whose agent does not answer. */
function multiplePrimariesAdvice(
  names: readonly string[],
  unmanaged: ReadonlyMap<string, string>,
  snapshot: Snapshot,
): Partial<Symptom> {
  const { cluster, view, lastLeader } = snapshot;
  const leader = view?.leader?.name ?? lastLeader ?? snapshot.members.find(({ isLeader }) => isLeader)?.name;
  const managed = snapshot.members.filter(({ status }) => isRunningPrimary(status));
  const extra = names.filter((name) => name !== leader);
  const lock = (name: string): string => (name === leader ? 'holds the leader lock' : 'does not hold the leader lock');
  const needsResume = isPaused(snapshot);
  const steps = [
    leader !== undefined && names.includes(leader)
      ? `Keep clients away from ${extra.join(' and ')}.`
      : 'Decide which member has the data to keep.',
    'Commits that exist only on a member without the lock are removed when it rejoins, so export any that you need first.',
    ...(unmanaged.size > 0
      ? [`Then start the agent on ${[...unmanaged.keys()].join(' and ')}, or stop PostgreSQL there.`]
      : []),
    needsResume
      ? 'End maintenance mode, so that the agents demote the extra primary.'
      : 'A running agent demotes the extra primary by itself.',
  ];
  return {
    evidence: [
      ...managed.map(
        ({ name, status }) => `${name} is a primary on timeline ${status?.timeline ?? '?'} and ${lock(name)}`,
      ),
      ...[...unmanaged].map(
        ([name, address]) => `${name} is a primary at ${address}, ${lock(name)}, and its agent does not answer`,
      ),
    ],
    fix: steps.join(' '),
    commands: [
      ...(unmanaged.size > 0 ? [startUnit(agentUnit(snapshot))] : []),
      ...(needsResume ? [ctl('resume', cluster)] : []),
      ctl('divergence', 'list', cluster),
    ],
  };
}

/** A demoted leader would otherwise count as the primary, although both clusters may be read-only. */
function unusableLeader(snapshot: Snapshot): Symptoms {
  const unfinished = 'a switchover to another cluster is not finished; run "kornakctl operations show"';
  if (isDemotedForSwitch(snapshot.view)) return [{ summary: `no member accepts writes: ${unfinished}` }];
  const reason = frozenLeader(snapshot.view);
  return reason === undefined ? undefined : [outage(`no member accepts writes: ${reason}`, snapshot)];
}

/** At most one of the two has a symptom. */
interface Availability {
  readonly outage?: Symptoms;
  readonly isolated?: Symptoms;
}

function availability(snapshot: Snapshot): Availability {
  const { members, view } = snapshot;
  const known = (...symptoms: readonly Symptom[]): Availability => ({ outage: symptoms, isolated: [] });
  if (members.some((member) => isServing(member, view)) || runsWithoutAgent(snapshot)) return known();
  if (isUndecided(snapshot)) return {};
  const reason = view && whyNoPrimary(view)?.reason;
  const summary = outageText(snapshot, reason);
  if (reason !== undefined) return known(outage(summary, snapshot));
  if (isRenewingLock(snapshot)) return known();
  if (mayServeUnseen(snapshot)) return {};
  return cutOff(snapshot) ?? known(silentLeader(summary, snapshot) ?? outage(summary, snapshot));
}

/** If a leader whose name does not resolve is dead, its lock expires. */
function mayServeUnseen(snapshot: Snapshot): boolean {
  const lacksAddress = missingAddress(snapshot.view?.leader?.name, snapshot) !== undefined;
  return lacksAddress || mayBeSlow(snapshot) || commitsWithoutAgent(snapshot);
}

/** A member that is cut off sees the same as the last survivor, so both page after the same delay. */
function cutOff(snapshot: Snapshot): Availability | undefined {
  const symptom = isolation(snapshot);
  const seenOnlyBy = snapshot.history?.observer;
  if (symptom === undefined || seenOnlyBy === undefined) return undefined;
  return areOthersStopped(snapshot.members) ? { outage: [{ ...symptom, seenOnlyBy }] } : { isolated: [symptom] };
}

/** Without its agent, the primary cannot replace a synchronous standby, so enough of them must still stream. */
function commitsWithoutAgent({ view, members, history }: Snapshot): boolean {
  if (view === undefined || history?.isLeaderWritable !== true) return false;
  const { voters, quorum } = view.sync.value;
  const config = view.config.value;
  if (config?.synchronousMode === 'off') return true;
  const standbys = members.filter(
    ({ name, status }) =>
      status?.replicationState === 'streaming' && voters.some((voter) => voter.toLowerCase() === name.toLowerCase()),
  );
  return standbys.length >= Math.max(voters.length - quorum, holdsCommits(config, view) ? 1 : 0);
}

/** A cluster that is being created has no primary yet. */
function isUndecided(snapshot: Snapshot): boolean {
  const { view, members, history, mayLackMembers = false } = snapshot;
  if (mayLackMembers || history?.isNewCluster === true) return true;
  return asked(snapshot).length === 0 && (view === undefined || members.length > 0);
}

/** While the leader has its lock or its replicas, only its agent may be out of reach, and the fix is about that. */
function silentLeader(summary: string, snapshot: Snapshot): Symptom | undefined {
  const leader = memberIn(snapshot, leaderOf(snapshot));
  const mayServe =
    snapshot.view !== undefined || snapshot.etcd?.has_quorum === true || streaming(snapshot).includes(true);
  if (leader === undefined || !isSilent(leader) || !mayServe) return undefined;
  const agent = silentAgent(leader, snapshot);
  return { ...agent, summary: `${agent.summary}, and ${summary}`, member: leader.name, causes: [] };
}

function outage(summary: string, snapshot: Snapshot): Symptom {
  const { cluster, view } = snapshot;
  const hint =
    view === undefined
      ? 'restore etcd first, because no leader can be elected without it'
      : (whyNoPrimary(view)?.hint ?? `read the log of ${view.leader?.name ?? 'the members'}`);
  const evidence = asked(snapshot).map(({ name, status, explanation }) =>
    status === undefined
      ? `${name} does not answer`
      : `${name} is ${status.state} (${status.role})${explanation ? `: ${explanation.why}` : ''}`,
  );
  // The commands in the hint are a choice for the operator, and some can lose data.
  return { summary, evidence, fix: sentence(hint), commands: view === undefined ? [] : [ctl('explain', cluster)] };
}

function statesText(members: readonly MemberSnapshot[]): string {
  const states = members.map(({ name, status, isLate, why }) =>
    status === undefined
      ? `${name}: ${isLate === true ? why : 'unreachable'}`
      : `${name}: ${status.role} ${status.state}`,
  );
  return listText(states) ?? 'no member is known';
}

function outageText(snapshot: Snapshot, reason: string | undefined): string {
  const seen = `no member accepts writes (${statesText(asked(snapshot))})`;
  if (snapshot.view === undefined) return `${seen}, and etcd is unreachable`;
  return reason === undefined ? seen : `${seen}: ${reason}`;
}

/** An agent's timeout proves nothing by itself. Its PostgreSQL decides, or else whether the replicas still stream. */
function mayBeSlow(snapshot: Snapshot): boolean {
  const { view, members } = snapshot;
  const late = members.filter(({ isLate, doesServerAnswer }) => isLate === true && doesServerAnswer !== false);
  const replicas = streaming(snapshot);
  if (view === undefined) return late.length > 0 && !replicas.includes(false);
  const isFollowed = replicas.length === 0 || replicas.includes(true);
  return late.some(({ name, doesServerAnswer }) => name === view.leader?.name && (doesServerAnswer ?? isFollowed));
}

/** etcd removes a key a little after its lease has ended. */
const EXPIRY_MARGIN_MS = 5_000;

/** Only the leader's REST API is out of reach. */
function isRenewingLock({ view, history }: Snapshot): boolean {
  return (history?.leaderSilentMs ?? 0) > (view?.config.value?.ttlMs ?? Infinity) + EXPIRY_MARGIN_MS;
}

/** In maintenance mode, PostgreSQL keeps running after its agent has stopped. Its replicas then still stream. */
function runsWithoutAgent(snapshot: Snapshot): boolean {
  const { view, members } = snapshot;
  if (view?.config.value?.paused !== true) return false;
  const replicas = streaming(snapshot);
  return (members.some(isSilent) || view.unguarded.length > 0) && replicas.length > 0 && !replicas.includes(false);
}
