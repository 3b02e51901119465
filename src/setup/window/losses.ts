// What a switchover in the maintenance window would lose.
import { unacceptedLoss } from '../../client/planned-work/losses.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import { slotNameOf } from '../../core/basics/slot-name.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { column, nodeClient, primarySql, serversOf } from '../observe/node-access.ts';
import type { NodeContext } from './observe.ts';
import type { NoTurn } from './run-window.ts';

const PHYSICAL_SLOTS = "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT temporary";

/** Why the primary must stay, such as a loss that the file does not accept. Throws if that cannot be read. */
export async function switchoverObstacle(context: NodeContext): Promise<NoTurn | undefined> {
  const client = await nodeClient();
  const { view } = await client.dcs.read(client.cluster);
  const leader = leaderMember(view);
  if (leader === undefined) return { state: 'waiting', reason: 'the cluster has no primary' };
  if (view.failover.value?.scheduledAt !== undefined)
    return { state: 'waiting', reason: 'another switchover is scheduled' };
  const found = await unacceptedLoss(context.acceptedLosses, view, client);
  if (found !== undefined) return loss(found.isLasting ? 'skipped' : 'waiting', found.reason);
  if (context.acceptedLosses.includes('slots')) return undefined;
  return slotLoss(view, await column(await primarySql(serversOf(context)), PHYSICAL_SLOTS));
}

/** Waiting may help, because a former member's slot expires. */
function slotLoss(view: ClusterView, physical: readonly string[]): NoTurn | undefined {
  const permanent = Object.keys(view.config.value?.permanentSlots ?? {});
  const kept = new Set([...permanent, ...view.members.map(({ name }) => slotNameOf(name))]);
  const slot = physical.find((name) => !kept.has(name));
  return slot === undefined ? undefined : loss('waiting', `physical slot ${slot} is not carried to a new primary`);
}

function loss(state: NoTurn['state'], text: string): NoTurn {
  return { state, reason: `${text} (see updates.accept_loss)`, wouldLose: true };
}
