// Before each step of a rolling restart: no second member goes down while another is not back.
import { isDeepStrictEqual } from 'node:util';
import { isList, lsnField, recordFromJson, textField } from '../../../core/layout/fields.ts';
import type { JsonRecord } from '../../../core/model/json-record.ts';
import { isRecord } from '../../../core/model/json-record.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { isNeverLeader } from '../../../core/model/tags.ts';
import { callMember } from '../../cluster/call-member.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Session } from '../../session.ts';
import { tryRead } from '../../cluster/try-read.ts';
import type { Standing } from './next-step.ts';

export interface Awaited {
  readonly cluster: string;
  /** Who belongs to it, whether its key is there or not. */
  readonly names: readonly string[];
  readonly withinMs: number;
  /** Of the whole restart, for the progress bar. */
  readonly part: number;
}

export interface Whole {
  readonly view: ClusterView;
  readonly standings: readonly Standing[];
}

interface Asked extends Member {
  /** {}: it does not answer. */
  readonly status: JsonRecord;
}

const PACE_MS = 1_000;
const ASK_MS = 3_000;

/** Two looks in a row must agree: a pending restart shows a moment after its cause. Throws Refusal with what is amiss. */
export async function whenWhole({ cluster, names, withinMs, part }: Awaited, session: Session): Promise<Whole> {
  const { terminal } = session;
  const endMs = terminal.now().getTime() + withinMs;
  let mark: bigint | undefined;
  const look = async (): Promise<Whole | string> => {
    const reading = await tryRead(cluster, session);
    if ('why' in reading) return reading.why;
    const { view } = reading;
    refuseHopeless(view);
    const all = await Promise.all(view.members.map((member) => asked(member, session)));
    mark ??= positionOf(all.find(({ name }) => name === view.leader?.name));
    const troubles = [clusterTrouble(view, names), ...all.map((member) => memberTrouble(member, all, view, mark))];
    return troubles.find(Boolean) ?? { view, standings: all.map((member) => standingOf(member, view)) };
  };
  for (let before: unknown; ; await terminal.sleep(PACE_MS)) {
    const found = await look();
    if (typeof found !== 'string' && isDeepStrictEqual(found.standings, before)) return found;
    before = typeof found === 'string' ? undefined : found.standings;
    const trouble = typeof found === 'string' ? found : 'the members settle';
    if (terminal.now().getTime() > endMs) throw new Refusal(`after ${withinMs / 1000} seconds ${trouble}`);
    terminal.progress(trouble, part);
  }
}

function refuseHopeless({ config, members, failover }: ClusterView): void {
  if (failover.value?.scheduledAt !== undefined)
    throw new Refusal('a switchover is scheduled: flush it, or wait for it');
  if (config.value?.paused === true) throw new Refusal('the cluster is paused: resume it first');
  for (const { name, data } of members) {
    const { refused, refusedLocal } = data.kornak?.settings ?? {};
    const why = refused ?? refusedLocal;
    if (why !== undefined)
      throw new Refusal(`${name} has refused the configuration, and no restart would bring it into force: ${why}`);
  }
}

async function asked(member: Member, session: Session): Promise<Asked> {
  const reply = await callMember(member, { method: 'GET', path: '/patroni', budgetMs: ASK_MS }, session);
  return { ...member, status: (reply.kind === 'answered' && recordFromJson(reply.body)) || {} };
}

function positionOf(member: Asked | undefined): bigint | undefined {
  const xlog = member?.status['xlog'];
  return isRecord(xlog) ? (lsnField(xlog, 'location') ?? lsnField(xlog, 'replayed_location')) : undefined;
}

function clusterTrouble(view: ClusterView, names: readonly string[]): string | undefined {
  const { leader, members, sync } = view;
  if (leader === undefined) return 'nobody leads';
  const gone = [leader.name, ...names].find((name) => !members.some((member) => member.name === name));
  if (gone !== undefined) return `${gone} is not among the members (--anew forgets one that has left for good)`;
  const direct = heirsIn(view).filter(({ data }) => (data.tags?.['replicatefrom'] ?? leader.name) === leader.name);
  const wanted = isSynchronous(view) ? Math.min(direct.length, view.config.value?.synchronousNodeCount ?? 1) : 0;
  return sync.value.voters.length < wanted ? 'too few standbys are synchronous' : undefined;
}

/** The standbys that may lead. */
export function heirsIn(view: ClusterView): readonly Member[] {
  return view.members.filter((member) => member.name !== view.leader?.name && mayLead(member, view));
}

function memberTrouble(member: Asked, all: readonly Asked[], view: ClusterView, mark = 0n): string | undefined {
  const { name, data, status } = member;
  if (status['state'] !== 'running') return `${name} is ${textField(status, 'state') ?? 'not answering'}`;
  if ((data.kornak?.settings?.revision ?? Infinity) < view.config.revision)
    return `${name} has not tried the configuration`;
  if (name !== view.leader?.name) return standbyTrouble(member, all, mark);
  return status['role'] === 'replica' ? `${name} is not promoted` : undefined;
}

/** One that never leads may be behind on purpose. */
function standbyTrouble(member: Asked, all: readonly Asked[], mark: bigint): string | undefined {
  const { name, data } = member;
  if (data.tags?.['nostream']) return undefined;
  const senders = all.flatMap(({ status: { replication } }) =>
    isList(replication) ? replication.filter(isRecord) : [],
  );
  if (!senders.some((it) => it['application_name'] === name && it['state'] === 'streaming'))
    return `${name} does not stream`;
  return isNeverLeader(data.tags) || (positionOf(member) ?? 0n) >= mark ? undefined : `${name} has not caught up`;
}

function isSynchronous({ config: { value } }: ClusterView): boolean {
  return value !== undefined && value.synchronousMode !== 'off';
}

function mayLead({ data: { tags = {}, kornak } }: Member, view: ClusterView): boolean {
  const isNeverVoter = Boolean(tags['nosync'] ?? Number(tags['sync_priority']) <= 0);
  return (
    kornak?.unfit === undefined && !isNeverLeader(tags) && !tags['nostream'] && !(isSynchronous(view) && isNeverVoter)
  );
}

function standingOf(member: Asked, view: ClusterView): Standing {
  const { name, status } = member;
  const reasons = isRecord(status['pending_restart_reason']) ? status['pending_restart_reason'] : {};
  return {
    name,
    leads: name === view.leader?.name,
    mayLead: mayLead(member, view) && status['watchdog_failed'] !== true,
    isVoter: view.sync.value.voters.includes(name),
    startedAt: textField(status, 'postmaster_start_time') ?? '',
    pending: status['pending_restart'] === true ? reasons : undefined,
  };
}
