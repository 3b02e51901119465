// Which logical slots a change of primary would lose, judging by what the members publish.
import type { ClusterView, Member } from './cluster.ts';
import { isNeverLeader } from './tags.ts';

export interface SlotRisk {
  readonly slot: string;
  /** `uncarried`: replicas keep no copy. `missing`: one has no usable copy yet. `unproven`: a copy may lack catalog rows. */
  readonly kind: 'uncarried' | 'missing' | 'unproven';
  /** The possible successors that it applies to. */
  readonly members: readonly string[];
  readonly message: string;
  readonly hint: string;
}

/**
 * The primary's logical slots that may not survive a promotion of one of `candidates`. By default, those are the members
 * that a failover could choose. Empty under a leader that does not report its slots, such as Patroni.
 */
export function slotsAtRisk(view: ClusterView, candidates?: readonly string[]): readonly SlotRisk[] {
  const leader = view.members.find(({ name }) => name === view.leader?.name);
  const { carried = [], uncarried = [] } = leader?.data.kornak?.slots ?? {};
  const successors = view.members.filter(
    (member) => member !== leader && (candidates?.includes(member.name) ?? maySucceed(view, member)),
  );
  if (successors.length === 0) return [];
  const names = successors.map(({ name }) => name);
  return [
    ...uncarried.map((slot) => notCarried(view, slot, names)),
    ...carried.flatMap((slot) => notReady(view, slot, successors) ?? []),
  ];
}

function maySucceed({ sync: { value } }: ClusterView, { name, data }: Member): boolean {
  return !isNeverLeader(data.tags) && (value.voters.length === 0 || value.voters.includes(name));
}

function notCarried({ config }: ClusterView, slot: string, members: readonly string[]): SlotRisk {
  return {
    slot,
    kind: 'uncarried',
    members,
    message: `logical slot ${slot} is not carried to a new primary, so its consumer would have to be resynchronized`,
    hint:
      config.value?.carryLogicalSlots === true
        ? 'remove the slot from ignore_slots, and check that postgresql.use_slots is on'
        : 'run "kornakctl edit-config --set kornak.carry_logical_slots=true", and wait until the replicas have copied the slot',
  };
}

function notReady(view: ClusterView, slot: string, successors: readonly Member[]): SlotRisk | undefined {
  const inState = (state: CopyState): readonly string[] =>
    successors.filter((member) => copyState(view, member, slot) === state).map(({ name }) => name);
  const kind = inState('missing').length > 0 ? 'missing' : 'unproven';
  const members = inState(kind);
  if (members.length === 0) return undefined;
  const detail = kind === 'missing' ? 'there is no usable copy' : 'the copy may lack catalog rows';
  return {
    slot,
    kind,
    members,
    message: `logical slot ${slot} is not ready on ${members.join(', ')}: ${detail}`,
    hint: 'keep its consumer running until the copy is ready; a failover slot also needs sync_replication_slots',
  };
}

type CopyState = 'ready' | 'unproven' | 'missing' | 'unknown';

/** Patroni copies permanent slots without reporting them. */
function copyState({ config }: ClusterView, { data: { kornak } }: Member, slot: string): CopyState {
  if (kornak === undefined) return Object.hasOwn(config.value?.permanentSlots ?? {}, slot) ? 'unknown' : 'missing';
  const { ready = [], unproven = [] } = kornak.slots ?? {};
  if (ready.includes(slot)) return 'ready';
  return unproven.includes(slot) ? 'unproven' : 'missing';
}
