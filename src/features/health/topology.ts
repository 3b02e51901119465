// The members and their replication. A member's own answer is used if there is one, and otherwise its key in etcd.
import type { MemberStatus } from '../../client/members/status.ts';
import { slotNameOf } from '../../core/basics/slot-name.ts';
import type { ClusterView, MemberData } from '../../core/model/cluster.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import type { Lsn } from '../../core/model/lsn.ts';
import { urlHost } from '../../system/url-host.ts';
import type { Roster } from './facts/inspection.ts';
import { isServing, isSilent, isUp, leaderOf, memberIn, type MemberSnapshot, type Snapshot } from './snapshot.ts';
import { mayDelayReplay } from './thresholds.ts';

export interface Topology {
  /** Undefined if there is none to stream from. */
  readonly leader: string | undefined;
  readonly members: readonly MemberState[];
  /** The expected members that have no key in etcd. */
  readonly missing: readonly string[];
  /** The number of standbys that confirm a commit. */
  readonly synchronousCount: number | undefined;
}

/** What is not known is undefined. */
export interface MemberState {
  readonly name: string;
  readonly state: string;
  readonly role: string;
  readonly tags: JsonRecord | undefined;
  readonly isStreaming: boolean | undefined;
  /** Why it is not streaming. */
  readonly cause?: string | undefined;
  readonly lagBytes: number | undefined;
}

const CREATING: ReadonlySet<string> = new Set([
  'creating replica',
  'initializing new cluster',
  'running custom bootstrap script',
  'starting after custom bootstrap',
]);

/** Such a member has never been up. */
export function isBeingCreated(state: string): boolean {
  return CREATING.has(state);
}

export function isInitialized({ initialize }: ClusterView): boolean {
  return (initialize.value ?? '') !== '';
}

const derived = new WeakMap<Snapshot, Topology>();
const EMPTY: Topology = { leader: undefined, members: [], missing: [], synchronousCount: undefined };

/** Empty while the cluster is being created. */
export function topologyOf(snapshot: Snapshot): Topology {
  const topology = derived.get(snapshot) ?? derive(snapshot);
  derived.set(snapshot, topology);
  return topology;
}

function derive(snapshot: Snapshot): Topology {
  const { view, roster = [] } = snapshot;
  if (view !== undefined && !isInitialized(view)) return EMPTY;
  const holder = memberIn(snapshot, leaderOf(snapshot));
  const leader = holder && (isSilent(holder) || (holder.status && !isServing(holder, view))) ? undefined : holder;
  const members = snapshot.members
    .flatMap((member) => {
      const { name, key, status } = member;
      if (view !== undefined && key === undefined) return [];
      if (status !== undefined) return [answeredState({ ...member, status }, leader, snapshot)];
      return view && key ? [publishedState(name, key, view)] : [];
    })
    .filter(({ name, state }) => state === 'running' || !roster.some((it) => it.name === name && it.isForgotten));
  return {
    leader: leader?.name,
    members,
    missing: view === undefined ? [] : missingMembers(view, roster, namesIn(snapshot)),
    synchronousCount: view && leader && synchronousCount(leader, members, view),
  };
}

function namesIn({ members, apiUrls = {}, recentMembers = [], events = [] }: Snapshot): readonly string[] {
  const authors = events.map(({ member }) => member);
  return [...members.map(({ name }) => name), ...Object.keys(apiUrls), ...recentMembers, ...authors];
}

/** Strict mode keeps the name of a dead or disconnected standby in /sync. */
function synchronousCount({ status }: MemberSnapshot, members: readonly MemberState[], view: ClusterView): number {
  const { voters, quorum } = view.sync.value;
  const connected =
    status?.state === 'running'
      ? status.senders.filter(({ syncState }) => syncState === 'sync' || syncState === 'quorum')
      : members
          .filter(({ name }) => voters.some((voter) => voter.toLowerCase() === name.toLowerCase()))
          .filter(({ state, isStreaming }) => isUp(state) && isStreaming !== false);
  return Math.min(connected.length, Math.max(0, voters.length - quorum));
}

function publishedState(name: string, data: MemberData, { status: { optime } }: ClusterView): MemberState {
  const { state, role, tags, replicationState, kornak } = data;
  const position = (mayDelayReplay(tags) ? data.receiveLsn : data.replayLsn) ?? data.xlogLocation;
  // Older Patroni versions do not publish a replication state.
  const isKnown = state !== 'unknown' && (kornak ?? replicationState) !== undefined;
  const isStreaming = isKnown ? replicationState === 'streaming' : undefined;
  return {
    name,
    state,
    role,
    tags,
    isStreaming,
    cause: kornak?.healing?.why,
    lagBytes: bytesBetween(position, optime),
  };
}

type Answered = MemberSnapshot & { readonly status: MemberStatus };

function answeredState(member: Answered, leader: MemberSnapshot | undefined, snapshot: Snapshot): MemberState {
  const { state, role, tags, lsn, receivedLsn = 0n, repair } = member.status;
  const position = mayDelayReplay(tags) && receivedLsn > (lsn ?? 0n) ? member.status.receivedLsn : lsn;
  const isStreaming = state === 'unknown' ? undefined : streams(member, snapshot);
  const lagBytes = bytesBetween(position, leader?.status?.lsn);
  return { name: member.name, state, role, tags, isStreaming, cause: repair.why, lagBytes };
}

/** Patroni before 3.0.4 does not report it, so its upstream's senders decide. */
function streams({ name, key, status, explanation }: Answered, { members }: Snapshot): boolean | undefined {
  if ((status.replicationState ?? explanation ?? key?.kornak) !== undefined)
    return status.replicationState === 'streaming';
  const senders = members.flatMap((member) => member.status?.senders ?? []);
  if (senders.some((sender) => sender.name === name || sender.name.startsWith(`${name}@`))) return true;
  return status.role === 'replica' && members.every((member) => member.status !== undefined) ? false : undefined;
}

export function bytesBetween(from: Lsn | undefined, to: Lsn | undefined): number | undefined {
  return from === undefined || to === undefined ? undefined : Math.max(0, Number(to - from));
}

/** The key of a dead member expires. The leader keeps its slot for a while, which names members that the roster lacks. */
export function missingMembers(
  { members, status, sync, term, failsafe }: ClusterView,
  roster: Roster,
  otherNames: readonly string[] = [],
): readonly string[] {
  const absent = roster.filter(({ name }) => !members.some((member) => slotNameOf(member.name) === slotNameOf(name)));
  const knownSlots = new Set([...members, ...roster].map(({ name }) => slotNameOf(name)));
  const names = [
    ...sync.value.voters,
    sync.value.leader,
    term.value?.name,
    ...Object.keys(failsafe.value ?? {}),
    ...otherNames,
  ];
  return [
    ...absent.filter(({ isForgotten }) => !isForgotten).map(({ name }) => name),
    ...status.retainSlots
      .filter((slot) => !knownSlots.has(slot))
      .map((slot) => names.find((name) => name !== undefined && name !== slot && slotNameOf(name) === slot) ?? slot),
  ];
}

/** The members whose agent is gone, as after the loss of their machine. */
export function lostMembers(snapshot: Snapshot): readonly string[] {
  return [...topologyOf(snapshot).missing, ...snapshot.members.filter(isSilent).map(({ name }) => name)];
}

export function hostOf(url = ''): string {
  return urlHost(url).toLowerCase();
}

/** The members that run on the host of `url`. */
export function membersAt(url: string, snapshot: Snapshot): readonly string[] {
  const { members, roster, apiUrls } = snapshot;
  const urlOf = (name: string) =>
    memberIn(snapshot, name)?.key?.apiUrl ?? roster?.find((it) => it.name === name)?.apiUrl ?? apiUrls?.[name];
  const names = new Set([...members.map(({ name }) => name), ...topologyOf(snapshot).missing]);
  return [...names].filter((name) => hostOf(urlOf(name)) === hostOf(url));
}
