// Combines the keys in etcd with the members' own answers into one row per member.
import { shownMembers } from '../../../api/status/cluster-document.ts';
import type { ClusterView, MemberData } from '../../../core/model/cluster.ts';
import { isRecord } from '../../../core/model/json-record.ts';
import { type Lsn, lsnToText } from '../../../core/model/lsn.ts';
import { withoutSecrets } from '../../../core/settings/hidden-secrets.ts';
import { masked } from '../../../core/settings/mask.ts';
import type { Level, MemberRow } from '../protocol.ts';
import type { MemberAnswer, Probe } from './probe.ts';

export interface ClusterFacts {
  readonly view: ClusterView | undefined;
  readonly isEtcdReachable: boolean;
  /** All members to show, including those whose key in etcd has expired. */
  readonly names: readonly string[];
  readonly probes: ReadonlyMap<string, Probe>;
}

const LEADER_ROLES: ReadonlyMap<string, MemberRow['role']> = new Map([
  ['primary', 'primary'],
  ['standby_leader', 'standby leader'],
]);

/** The holder of the leader lock. Without etcd, the member that reports itself as the leader. */
export function leaderOf({ view, isEtcdReachable, names, probes }: ClusterFacts): string | undefined {
  if (isEtcdReachable) return view?.leader?.name;
  return names.find((name) => isServingAsLeader(probes.get(name)?.answer));
}

export function isServingAsLeader(answer: MemberAnswer | undefined): boolean {
  return answer?.state === 'running' && LEADER_ROLES.has(answer.role);
}

/** The end of a primary's WAL, or how far a standby has replayed. */
export function positionOf(answer: MemberAnswer | undefined): Lsn | undefined {
  return answer?.status?.location ?? answer?.status?.replayedLsn;
}

export function memberRows(facts: ClusterFacts): readonly MemberRow[] {
  const shown = facts.view === undefined ? [] : shownMembers(facts.view);
  const leader = leaderOf(facts);
  return facts.names.map((name) => {
    const { data, host, port } = shown.find((member) => member.name === name) ?? {};
    const answer = facts.probes.get(name)?.answer;
    const link = name === leader ? {} : linkOf(name, data, leader, facts);
    return {
      name,
      site: data?.site,
      role: roleOf(answer, data, name === leader),
      ...conditionOf({ probe: facts.probes.get(name), data, isLeader: name === leader }),
      ...link,
      ...serverFields(answer),
      address: host === undefined ? undefined : `${host}:${port}`,
      tags: tagTexts(data),
      pendingRestart: data?.pendingRestart && pendingChanges(data),
    };
  });
}

function roleOf(answer: MemberAnswer | undefined, data: MemberData | undefined, isLeader: boolean): MemberRow['role'] {
  if (answer === undefined) return isLeader ? (LEADER_ROLES.get(data?.role ?? '') ?? 'primary') : 'unknown';
  return LEADER_ROLES.get(answer.role) ?? (answer.role === 'replica' ? 'replica' : 'unknown');
}

interface Evidence {
  readonly probe: Probe | undefined;
  readonly data: MemberData | undefined;
  readonly isLeader: boolean;
}

function conditionOf({ probe, data, isLeader }: Evidence): Pick<MemberRow, 'state' | 'level' | 'detail'> {
  if (probe?.answer === undefined)
    return data === undefined
      ? { state: 'down', level: 'critical', detail: 'Its agent is not running or cannot reach etcd' }
      : {
          state: 'unreachable',
          level: 'critical',
          detail: `Its REST API does not answer: ${probe?.why ?? 'it has no address'}`,
        };
  const { answer } = probe;
  const state = answer.state === 'running' ? runningState(answer, isLeader) : answer.state;
  return { state, level: levelOf(state, isLeader, data), detail: answer.activity && masked(answer.activity) };
}

function runningState({ role, replicationState }: MemberAnswer, isLeader: boolean): string {
  if (LEADER_ROLES.has(role)) return isLeader ? 'running' : 'running without the leader lock';
  return isLeader ? 'being promoted' : (replicationState ?? 'not streaming');
}

function levelOf(state: string, isLeader: boolean, data: MemberData | undefined): Level {
  if (state === (isLeader ? 'running' : 'streaming')) return 'ok';
  if (state === 'in archive recovery' && Boolean(data?.tags?.nostream)) return 'ok';
  return /failed$|^stopped$|^crashed$/.test(state) ? 'critical' : 'warning';
}

function linkOf(
  name: string,
  data: MemberData | undefined,
  leader: string | undefined,
  { names, probes }: ClusterFacts,
): Pick<MemberRow, 'upstream' | 'mode' | 'lagBytes'> {
  const senderState = (upstream: string): string | undefined => probes.get(upstream)?.answer?.senders.get(name);
  const sender = names.find((each) => each !== name && senderState(each) !== undefined);
  const tagged = names.find((each) => each !== name && each === data?.tags?.replicatefrom);
  const own = probes.get(name)?.answer;
  const isStreaming = sender !== undefined && own?.replicationState === 'streaming';
  return {
    upstream: sender ?? tagged ?? leader,
    mode: isStreaming ? modeOf(senderState(sender)) : undefined,
    lagBytes: leader === undefined ? undefined : bytesBetween(positionOf(own), positionOf(probes.get(leader)?.answer)),
  };
}

function modeOf(syncState: string | undefined): MemberRow['mode'] {
  return syncState === 'sync' || syncState === 'quorum' ? syncState : 'async';
}

function bytesBetween(from: Lsn | undefined, to: Lsn | undefined): number | undefined {
  return from === undefined || to === undefined ? undefined : Math.max(0, Number(to - from));
}

function serverFields(answer: MemberAnswer | undefined): Pick<MemberRow, 'timeline' | 'lsn' | 'version'> {
  const [position, version] = [positionOf(answer), answer?.serverVersion];
  return {
    timeline: answer?.status?.timeline,
    lsn: position === undefined ? undefined : lsnToText(position),
    version: version === undefined ? undefined : `${Math.floor(version / 10_000)}.${version % 10_000}`,
  };
}

function tagTexts(data: MemberData | undefined): readonly string[] {
  return Object.entries(withoutSecrets(data?.tags ?? {}))
    .filter(([, value]) => value !== false && value !== null)
    .map(([name, value]) => (value === true ? name : `${name}: ${valueText(value)}`));
}

function pendingChanges({ pendingRestartReason = {} }: MemberData): MemberRow['pendingRestart'] {
  return Object.entries(pendingRestartReason).map(([name, change]) => {
    const shown = (field: string): string =>
      valueText(withoutSecrets({ [name]: isRecord(change) ? change[field] : '' })[name] ?? '');
    return { name, from: shown('old_value'), to: shown('new_value') };
  });
}

export function valueText(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
