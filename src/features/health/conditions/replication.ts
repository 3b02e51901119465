// Every replica streams, keeps up, and protects commits as configured.
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import { alonePermission, holdingSetting, leaderHoldsCommits } from '../../../core/model/alone.ts';
import { concernText } from '../../../core/model/fitness.ts';
import { flagOf } from '../../../core/model/tags.ts';
import { durationText, sizeText } from '../../../core/model/units.ts';
import {
  type Conditions,
  eachState,
  type Fix,
  listText,
  type Symptom,
  type Symptoms,
  wholeCluster,
} from '../condition.ts';
import type { WorkloadFacts } from '../facts/workload.ts';
import { agentUnit, ctl, logsCommand, sentence, sqlFix, startUnit } from '../fixes.ts';
import { isSilent, isUp, leaderOf, limitsOf, memberIn, type MemberSnapshot, type Snapshot } from '../snapshot.ts';
import { bytesBetween, isBeingCreated, type MemberState, topologyOf } from '../topology.ts';

/** The time that a new cluster has to get its synchronous standbys. */
const FIRST_STANDBYS_MS = 600_000;
const UNCONFIRMED_SECONDS = 10;

export const REPLICATION_CONDITIONS = {
  commits_blocked: {
    title: 'commits blocked',
    severity: 'critical',
    about: 'cluster',
    ids: ['commits-blocked', 'sync-degraded'],
    hint: 'bring back a synchronous standby, and do not cancel the waiting sessions',
    hurtsClients: true,
    heldWith: 'no_primary',
    detect: wholeCluster(commitsBlocked),
  },
  no_replica_streaming: {
    title: 'no replica streams',
    severity: 'critical',
    about: 'cluster',
    ids: ['replication-broken'],
    hint: 'run "kornakctl doctor" to see why the replicas do not stream',
    heldWith: 'sync_degraded',
    detect: wholeCluster((snapshot) => {
      const { leader, members } = topologyOf(snapshot);
      if (leader === undefined || (snapshot.history && !snapshot.view)) return undefined;
      const standbys = members.filter(({ state, role }) => isUp(state) && role !== 'primary');
      if (standbys.some(({ isStreaming }) => isStreaming !== false)) return [];
      return standbys.filter((each) => shouldStream(each, snapshot)).map((each) => broken(each, snapshot));
    }),
  },
  no_sync_standby: {
    title: 'no synchronous standby',
    severity: 'critical',
    about: 'cluster',
    ids: ['sync-degraded'],
    hint: 'run "kornakctl list", and bring back a replica',
    heldWith: 'sync_degraded',
    detect: wholeCluster((snapshot) => {
      const isCloning = topologyOf(snapshot).members.some(({ state }) => isBeingCreated(state));
      const found = isHeld(snapshot) || hasOneMember(snapshot) ? [] : lostStandbys(1, snapshot);
      return isCloning && found?.length !== 0 ? undefined : found;
    }),
  },
  sync_degraded: {
    title: 'synchronous replication degraded',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl list", and bring back the missing replicas',
    detect: wholeCluster((snapshot) => lostStandbys(Infinity, snapshot)),
  },
  replica_lagging: {
    title: 'replica lagging',
    severity: 'warning',
    about: 'member',
    ids: ['replica-lagging', 'replication-broken', 'replay-paused'],
    hint: 'run "kornakctl stats replication" and "kornakctl doctor"',
    detect: eachState(lagging),
  },
  replay_paused: {
    title: 'replay paused',
    severity: 'warning',
    about: 'member',
    quiet: 'covered',
    coveredBy: ['replica_lagging'],
    hint: 'resume replay',
    detect: eachState((member, snapshot) => paused(member, snapshot) ?? []),
  },
} satisfies Conditions;

/** What explains a lack of usable replicas. */
export function replicaFailures(snapshot: Snapshot): readonly string[] {
  const { leader, missing, members } = topologyOf(snapshot);
  const replicas = [...missing, ...members.map(({ name }) => name)].filter((name) => name !== leader);
  return [
    'no_replica_streaming/',
    ...['member_down', 'replica_lagging'].flatMap((it) => replicas.map((name) => `${it}/${name}`)),
  ];
}

/** Whether commits wait even if there is no standby. */
function isHeld({ view }: Snapshot): boolean {
  if (view === undefined || !leaderHoldsCommits(view)) return false;
  return !['off', 'local'].includes(leaderMember(view)?.data.kornak?.synchronousCommit ?? 'on');
}

/** Synchronous mode is the default, so nobody may have asked for a standby. A lost member counts while its slot or the roster names it. */
function hasOneMember(snapshot: Snapshot): boolean {
  const { leader, members, missing } = topologyOf(snapshot);
  return snapshot.view !== undefined && leader !== undefined && members.length === 1 && missing.length === 0;
}

function missingStandbyFix(snapshot: Snapshot): Fix {
  if (hasOneMember(snapshot))
    return {
      fix: 'The cluster has only one member. Add a replica, or turn synchronous mode off until you do.',
      commands: [ctl('edit-config', snapshot.cluster, '-s', 'synchronous_mode=false')],
    };
  return {
    fix: 'Start or repair the replicas, and check that they are not tagged nosync. If the cluster has too few, lower synchronous_node_count.',
    commands: [ctl('list', snapshot.cluster)],
  };
}

/** A new cluster's replicas must be cloned before they become synchronous, which is no reason to notify anyone. */
function lostStandbys(limit: number, snapshot: Snapshot): Symptoms {
  const found = fewerStandbysThan(limit, snapshot);
  if (found?.[0] === undefined) return found;
  const wanted = Math.min(limit, snapshot.view?.config.value?.synchronousNodeCount ?? 1);
  const recent = (snapshot.history?.events() ?? []).filter(
    ({ wallMs }) => Math.abs(snapshot.nowMs - wallMs) < FIRST_STANDBYS_MS,
  );
  const hadThem = recent.some(
    ({ kind, evidence: { voters } }) =>
      kind === 'sync.changed' && typeof voters === 'string' && voters.split(',').filter(Boolean).length >= wanted,
  );
  return !hadThem && recent.some(({ kind }) => kind === 'cluster.bootstrapped') ? undefined : found;
}

function fewerStandbysThan(limit: number, snapshot: Snapshot): Symptoms {
  const config = snapshot.view?.config.value;
  if (config === undefined) return undefined;
  const { synchronousMode, synchronousNodeCount: wanted, synchronousModeStrict, standbyCluster } = config;
  const { leader, synchronousCount: count } = topologyOf(snapshot);
  if (synchronousMode === 'off' || standbyCluster !== undefined) return [];
  if (count === undefined) return undefined;
  if (count >= Math.min(limit, wanted)) return [];
  const effect = count === 0 ? `; ${effectOfNone(snapshot)}` : '';
  return [
    {
      id: 'sync-degraded',
      topic: 'synchronous standbys',
      causes: [`reloads_ignored/${leader}`, ...replicaFailures(snapshot)],
      summary: `${leader} has ${count} of ${wanted} synchronous standbys${effect}${downText(snapshot)}`,
      evidence: [
        `synchronous_node_count is ${wanted}, and ${holdingSetting(config)} is ${synchronousModeStrict || config.requireStandby}`,
      ],
      ...missingStandbyFix(snapshot),
      ...(count === 0 && mayContinueAlone(snapshot) && continueAloneFix(snapshot)),
    },
  ];
}

function mayContinueAlone(snapshot: Snapshot): boolean {
  return isHeld(snapshot) && snapshot.view?.config.value?.synchronousModeStrict === false;
}

/** The connection of a standby whose host has died looks alive until `wal_sender_timeout`. */
function areReplicasGone(snapshot: Snapshot): boolean {
  return snapshot.members.every(({ name, status }) => name === leaderOf(snapshot) || status?.state !== 'running');
}

/** The state of each replica that is known not to run. */
function downReplicas(snapshot: Snapshot): ReadonlyMap<string, string> {
  const { missing, members } = topologyOf(snapshot);
  const silent = [...snapshot.members.filter(isSilent).map(({ name }) => name), ...(snapshot.silentAgents ?? [])];
  const states = [
    ...silent.map((name) => [name, 'no answer'] as const),
    ...members.filter(({ state }) => !isUp(state)).map(({ name, state }) => [name, state] as const),
    ...missing.map((name) => [name, 'not registered in etcd'] as const),
  ];
  return new Map(states.filter(([name]) => name !== leaderOf(snapshot)).toSorted(([a], [b]) => a.localeCompare(b)));
}

function downText(snapshot: Snapshot): string {
  const text = listText([...downReplicas(snapshot)].map(([name, state]) => `${name}: ${state}`));
  return text === undefined ? '' : ` (${text})`;
}

/** The safe step comes first. The commands name their machines, because kornakctl needs -c on any other. */
function continueAloneFix(snapshot: Snapshot): Fix {
  const down = [...downReplicas(snapshot).keys()].join(' or ');
  const start = down === '' ? ctl('list', snapshot.cluster) : startUnit(agentUnit(snapshot));
  const alone = ctl('continue-alone', snapshot.cluster);
  const fix = [
    down === '' ? 'Start or repair a replica.' : `Bring back ${down}: start its machine, or run "${start}" there.`,
    'Commits then resume by themselves. Do not cancel the waiting sessions.',
    `Only if no replica can return soon, run "${alone}" as root on ${leaderOf(snapshot)}.`,
    'Until a standby is back, commits then have one copy, and the alert no_sync_standby takes the place of this one.',
  ];
  return { fix: fix.join(' '), commands: [start, alone] };
}

/** The primary has been permitted to commit alone, and has done so. A reading of its sessions may be older than that. */
function isAlone({ view }: Snapshot): boolean {
  if (view === undefined || leaderHoldsCommits(view) || alonePermission(view) === undefined) return false;
  return view.sync.value.voters.length === 0 && concernText(leaderMember(view)?.data, 'reload') === undefined;
}

function effectOfNone(snapshot: Snapshot): string {
  if (mayContinueAlone(snapshot)) return 'commits are blocked, because each must reach a standby';
  if (isHeld(snapshot)) return 'commits are blocked';
  return concernText(snapshot.view && leaderMember(snapshot.view)?.data, 'reload') === undefined
    ? 'commits are stored only on the primary'
    : 'commits may hang, because PostgreSQL ignores every reload';
}

/** Only the primary sees its sessions. It keeps the other members from resolving the alert. */
function commitsBlocked(snapshot: Snapshot): Symptoms {
  if (isAlone(snapshot)) return [];
  const withoutStandby = isHeld(snapshot) ? fewerStandbysThan(1, snapshot) : [];
  if (withoutStandby?.[0] !== undefined) return withoutStandby;
  const servers = snapshot.members.flatMap(({ facts }) => (facts?.workload ? [{ ...facts, ...facts.workload }] : []));
  const found = servers.flatMap(({ member, postgres, ...workload }): readonly Symptom[] => {
    const blocked = stuckCommits(workload);
    if (blocked === undefined) return [];
    return [
      {
        member,
        summary: `${blocked.count} ${blocked.count === 1 ? 'commit waits' : 'commits wait'} on ${member} for a synchronous standby${downText(snapshot)}; ${blocked.age}`,
        evidence: (postgres?.replication ?? []).map(
          (it) =>
            `${it.name} (${it.sync_state}) has ${sizeText(it.flush_lag_bytes ?? 0)} to flush and ${sizeText(it.replay_lag_bytes ?? 0)} to replay`,
        ),
        fix: 'Check the disk, replay and network of the synchronous standby, and that synchronous_standby_names names a running one. Do not cancel the waiting sessions: their changes would become visible without a second copy.',
        commands: [ctl('stats', 'replication', snapshot.cluster)],
        ...(mayContinueAlone(snapshot) && areReplicasGone(snapshot) && continueAloneFix(snapshot)),
      },
    ];
  });
  return found.length > 0 || (servers.length > 0 && snapshot.view && withoutStandby) ? found : undefined;
}

function stuckCommits(workload: WorkloadFacts): { readonly count: number; readonly age: string } | undefined {
  const { blocked_commits: old, unconfirmed_commits: any } = workload;
  if (old) return { count: old.count, age: `the oldest statement began ${durationText(1000 * old.seconds)} ago` };
  if (!any || any.seconds < UNCONFIRMED_SECONDS) return undefined;
  return { count: any.count, age: `no commit has been confirmed for ${durationText(1000 * any.seconds)}` };
}

function lagging(member: MemberState, snapshot: Snapshot): Symptoms {
  const { name, state, isStreaming, lagBytes } = member;
  const { leader } = topologyOf(snapshot);
  if (!shouldStream(member, snapshot)) return snapshot.view && [];
  if (leader === undefined || state !== 'running') return undefined;
  if (isStreaming === false) return [broken(member, snapshot)];
  if (leader === name) return [];
  if (lagBytes === undefined) return undefined;
  const bytesMax = limitsOf(snapshot, name).replicaLagBytes;
  if (lagBytes <= bytesMax) return [];
  const summary = `${name} is ${sizeText(lagBytes)} behind ${leader} (threshold ${sizeText(bytesMax)})`;
  return (
    paused(member, snapshot)?.map((it) => ({ ...it, summary: `${summary}; ${it.summary}` })) ?? [
      { summary, causes: [`member_down/${name}`], ...slowReplicaAdvice(name, lagBytes, snapshot) },
    ]
  );
}

/** A standby leader without a `host` gets its WAL only from an archive, as a member that is tagged `nostream` does. */
function shouldStream({ name, role, tags }: MemberState, snapshot: Snapshot): boolean {
  if (flagOf(tags?.['nostream']) === true || role === 'primary') return false;
  if (leaderOf(snapshot) !== name) return true;
  return role === 'standby_leader' && snapshot.view?.config.value?.standbyCluster?.host !== undefined;
}

function broken({ name, cause, lagBytes: lag }: MemberState, snapshot: Snapshot): Symptom {
  const member = memberIn(snapshot, name) ?? { name };
  return {
    id: 'replication-broken',
    member: name,
    topic: `stream ${name}`,
    causes: [`wal_at_risk/${name}`, `member_down/${name}`],
    summary: `${name} is not streaming WAL${cause === undefined || member.explanation ? '' : `: ${cause}`}`,
    evidence: [causeOf(member), ...(lag === undefined ? [] : [`it is ${sizeText(lag)} behind the leader`])],
    ...repairFix(member, snapshot),
  };
}

function causeOf({ name, explanation }: MemberSnapshot): string {
  const { repair, why, code } = explanation ?? {};
  if (code !== undefined) return `${code}: ${repair?.why ?? why}`;
  return repair?.why ?? `${name} has not reported a cause`;
}

function repairFix({ name, explanation }: MemberSnapshot, { cluster, isFromSetup }: Snapshot): Fix {
  const method = explanation?.repair?.method ?? 'stream';
  const logs = logsCommand(cluster, name);
  if (method !== 'stream')
    return {
      fix: `The agent is repairing it (method: ${method}). Wait, and read its log if that does not finish.`,
      commands: [logs],
    };
  const hint = sentence(explanation?.hint ?? "find the cause in PostgreSQL's log");
  if (isFromSetup === true)
    return {
      fix: `${hint} To restore the files and pg_hba lines that setup manages, run "kornakctl setup apply cluster.yml".`,
      commands: [logs],
    };
  return { fix: `${hint} After changing a member's file, reload it.`, commands: [logs, ctl('reload', cluster)] };
}

function paused({ name, lagBytes = 0 }: MemberState, snapshot: Snapshot): Symptoms {
  if (memberIn(snapshot, name)?.status?.isReplayPaused !== true) return undefined;
  return [
    {
      id: 'replay-paused',
      topic: `replay ${name}`,
      summary: `WAL replay is paused on ${name}`,
      evidence: [`pg_is_wal_replay_paused() is true, and it is ${sizeText(lagBytes)} behind the leader`],
      ...sqlFix(snapshot, name, {
        fix: 'Resume replay. If PostgreSQL paused it because a parameter is lower than on the primary, restart the member instead.',
        sql: 'select pg_wal_replay_resume()',
      }),
    },
  ];
}

function slowReplicaAdvice(name: string, lag: number, snapshot: Snapshot): Partial<Symptom> {
  const { cluster } = snapshot;
  const status = memberIn(snapshot, name)?.status;
  const unreplayed = Math.min(lag, bytesBetween(status?.lsn, status?.receivedLsn) ?? 0);
  return {
    evidence: [`${sizeText(lag - unreplayed)} has not been received, and ${sizeText(unreplayed)} waits to be replayed`],
    fix:
      unreplayed > lag / 2
        ? `Replay is slow or blocked. End long queries on ${name}, and check its disk and recovery_min_apply_delay.`
        : `WAL arrives too slowly. Check the network to ${name}, and its disk.`,
    commands: [ctl('stats', 'connections', cluster, '--member', name), ctl('stats', 'replication', cluster)],
  };
}
