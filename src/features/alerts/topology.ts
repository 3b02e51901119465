// The members and their replication, as the conditions see them. The alerts read this from etcd, and doctor asks the members.
import { slotNameOf } from '../../core/layout/slot-name.ts';
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import type { JsonRecord } from '../../core/model/json-record.ts';
import { mayDelayReplay } from '../monitor/thresholds.ts';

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

type Roster = readonly { readonly name: string; readonly isForgotten: boolean }[];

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

/** Undefined while the cluster is being created. */
export function topologyOf(view: ClusterView, roster: Roster): Topology | undefined {
  if (!isInitialized(view)) return undefined;
  const isForgotten = ({ name, data }: Member): boolean =>
    data.state !== 'running' && roster.some((known) => known.name === name && known.isForgotten);
  const members = view.members.filter((member) => !isForgotten(member)).map((member) => stateOf(member, view));
  const { voters, quorum } = view.sync.value;
  // Strict mode keeps the name of a dead or disconnected standby in /sync.
  const streaming = members
    .filter(({ name }) => voters.some((voter) => voter.toLowerCase() === name.toLowerCase()))
    .filter(({ state, isStreaming }) => state === 'running' && isStreaming !== false);
  return {
    leader: view.leader?.name,
    members,
    missing: missingMembers(view, roster),
    synchronousCount: Math.min(streaming.length, Math.max(0, voters.length - quorum)),
  };
}

function stateOf({ name, data }: Member, { status: { optime } }: ClusterView): MemberState {
  const { state, role, tags, replicationState, kornak } = data;
  const position = (mayDelayReplay(tags) ? data.receiveLsn : data.replayLsn) ?? data.xlogLocation;
  return {
    name,
    state,
    role,
    tags,
    // Older Patroni versions do not publish a replication state.
    isStreaming: (kornak ?? replicationState) === undefined ? undefined : replicationState === 'streaming',
    cause: kornak?.healing?.why,
    lagBytes: position === undefined || optime === undefined ? undefined : Number(optime - position),
  };
}

/** The key of a dead member expires. The leader keeps its slot for a while, which names members that the roster lacks. */
export function missingMembers({ members, status }: ClusterView, roster: Roster): readonly string[] {
  const absent = roster.filter(({ name }) => !members.some((member) => slotNameOf(member.name) === slotNameOf(name)));
  const knownSlots = new Set([...members, ...roster].map(({ name }) => slotNameOf(name)));
  return [
    ...absent.filter(({ isForgotten }) => !isForgotten).map(({ name }) => name),
    ...status.retainSlots.filter((slot) => !knownSlots.has(slot)),
  ];
}
