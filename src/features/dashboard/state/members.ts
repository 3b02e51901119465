// Combines the keys in etcd with the members' own answers into one row per member.
import { addressOf } from '../../../api/status/cluster-document.ts';
import type { MemberStatus } from '../../../client/members/status.ts';
import type { MemberData } from '../../../core/model/cluster.ts';
import { isRecord } from '../../../core/basics/json-record.ts';
import { lsnToText } from '../../../core/model/lsn.ts';
import { withoutLikelySecrets } from '../../../core/settings/hidden-secrets.ts';
import { masked } from '../../../core/settings/mask.ts';
import { leaderOf, memberIn, type MemberSnapshot, type Snapshot } from '../../health/snapshot.ts';
import { bytesBetween } from '../../health/topology.ts';
import type { Level, MemberRow } from '../protocol.ts';
import { whyLastResort, whyUnfit, needsReindex, concernText } from '../../../core/model/fitness.ts';

const LEADER_ROLES: ReadonlyMap<string, MemberRow['role']> = new Map([
  ['primary', 'primary'],
  ['standby_leader', 'standby leader'],
]);

export function memberRows(snapshot: Snapshot): readonly MemberRow[] {
  const leader = leaderOf(snapshot);
  return snapshot.members.map((member) => {
    const { name, key: data, status: answer } = member;
    const { host, port } = addressOf(data?.connUrl);
    const link = name === leader ? {} : linkOf(member, leader, snapshot);
    return {
      name,
      site: data?.site,
      role: roleOf(answer, data, name === leader),
      ...conditionOf(member, name === leader),
      ...link,
      ...serverFields(answer),
      address: host === undefined ? undefined : `${host}:${port}`,
      tags: tagTexts(data),
      pendingRestart: data?.pendingRestart && pendingChanges(data),
    };
  });
}

function roleOf(answer: MemberStatus | undefined, data: MemberData | undefined, isLeader: boolean): MemberRow['role'] {
  if (answer === undefined) return isLeader ? (LEADER_ROLES.get(data?.role ?? '') ?? 'primary') : 'unknown';
  return LEADER_ROLES.get(answer.role) ?? (answer.role === 'replica' ? 'replica' : 'unknown');
}

function conditionOf(
  { status: answer, key: data, why }: MemberSnapshot,
  isLeader: boolean,
): Pick<MemberRow, 'state' | 'level' | 'detail'> {
  if (answer === undefined)
    return data === undefined
      ? { state: 'down', level: 'critical', detail: 'Its agent is not running or cannot reach etcd' }
      : {
          state: 'unreachable',
          level: 'critical',
          detail: `Its REST API does not answer: ${why ?? 'it has no address'}`,
        };
  const activity = answer.job.progress ?? answer.repair.why ?? fitnessText(data, isLeader);
  const state = answer.state === 'running' ? runningState(answer, isLeader) : answer.state;
  return { state, level: levelOf(state, isLeader, data), detail: activity && masked(activity) };
}

function fitnessText(data: MemberData | undefined, isLeader: boolean): string | undefined {
  const unfit = whyUnfit(data);
  if (unfit !== undefined) return `Cannot serve as the primary: ${unfit}`;
  if (needsReindex(data))
    return `${isLeader ? 'Closed while it rebuilds indexes' : 'No reads and no automatic promotion'}: ${concernText(data, 'reindex')}`;
  const drawback = whyLastResort(data);
  return drawback && `${isLeader ? 'Queries may fail' : 'Chosen last in a failover'}: ${drawback}`;
}

function runningState({ role, replicationState }: MemberStatus, isLeader: boolean): string {
  if (LEADER_ROLES.has(role)) return isLeader ? 'running' : 'running without the leader lock';
  return isLeader ? 'being promoted' : (replicationState ?? 'not streaming');
}

function levelOf(state: string, isLeader: boolean, data: MemberData | undefined): Level {
  if (state === (isLeader ? 'running' : 'streaming')) return 'ok';
  if (state === 'in archive recovery' && Boolean(data?.tags?.nostream)) return 'ok';
  return /failed$|^stopped$|^crashed$/.test(state) ? 'critical' : 'warning';
}

function linkOf(
  { name, key, status }: MemberSnapshot,
  leader: string | undefined,
  snapshot: Snapshot,
): Pick<MemberRow, 'upstream' | 'mode' | 'lagBytes'> {
  const others = snapshot.members.filter((each) => each.name !== name);
  const [sender] = others.flatMap(
    (other) =>
      other.status?.senders
        .filter((it) => it.name === name && it.state === 'streaming')
        .map((it) => ({ ...it, name: other.name })) ?? [],
  );
  const tagged = others.find((each) => each.name === key?.tags?.replicatefrom);
  return {
    upstream: (sender ?? tagged)?.name ?? leader,
    mode: sender && status?.replicationState === 'streaming' ? modeOf(sender.syncState) : undefined,
    lagBytes: bytesBetween(status?.lsn, memberIn(snapshot, leader)?.status?.lsn),
  };
}

function modeOf(syncState: string | undefined): MemberRow['mode'] {
  return syncState === 'sync' || syncState === 'quorum' ? syncState : 'async';
}

function serverFields(answer: MemberStatus | undefined): Pick<MemberRow, 'timeline' | 'lsn' | 'version'> {
  const position = answer?.lsn;
  const version = answer?.serverVersion;
  return {
    timeline: answer?.timeline,
    lsn: position === undefined ? undefined : lsnToText(position),
    version: version === undefined ? undefined : `${Math.floor(version / 10_000)}.${version % 10_000}`,
  };
}

function tagTexts(data: MemberData | undefined): readonly string[] {
  return Object.entries(withoutLikelySecrets(data?.tags ?? {}))
    .filter(([, value]) => value !== false && value !== null)
    .map(([name, value]) => (value === true ? name : `${name}: ${valueText(value)}`));
}

function pendingChanges({ pendingRestartReason = {} }: MemberData): MemberRow['pendingRestart'] {
  return Object.entries(pendingRestartReason).map(([name, change]) => {
    const shown = (field: string): string =>
      valueText(withoutLikelySecrets({ [name]: isRecord(change) ? change[field] : '' })[name] ?? '');
    return { name, from: shown('old_value'), to: shown('new_value') };
  });
}

export function valueText(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
