import { isNeverLeader } from '../model/tags.ts';
import type { SlotSettings } from '../settings/slot-settings.ts';
import { isNostream, tagsOf, type Topology, upstreamsOf } from '../topology/whom-to-follow.ts';

/** The inputs that determine which members keep permanent logical slots. */
export interface FeedbackContext {
  readonly me: string;
  readonly topology: Topology;
  readonly settings: SlotSettings & { readonly useSlots: boolean };
  readonly isStandbyCluster: boolean;
}

/**
 * The leader retains catalog rows only for members whose feedback reaches it, which excludes those below a `nostream`
 * member.
 */
export function mayHoldLogical(topology: Topology, name: string): boolean {
  if (name !== topology.leader && isNeverLeader(tagsOf(topology, name))) return false;
  return !upstreamsOf(topology, name).some((each) => each !== topology.leader && isNostream(topology, each));
}

/** Whether this member needs `hot_standby_feedback`, for its own logical slots or for those of a cascading replica. */
export function needsFeedback({ settings, topology, me, isStandbyCluster }: FeedbackContext): boolean {
  const hasLogical = Object.values(settings.permanentSlots).some((slot) => slot.kind === 'logical');
  if (!hasLogical || !settings.useSlots || isStandbyCluster) return false;
  const below = topology.members
    .map((member) => member.name)
    .filter((name) => upstreamsOf(topology, name).includes(me));
  return [me, ...below].some((name) => mayHoldLogical(topology, name));
}
