// What a switchover in the maintenance window would lose.
import { callFeature } from '../../client/feature-client.ts';
import { databasesText, READ_UNLOGGED, unloggedText } from '../../client/operations/survival.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import { slotNameOf } from '../../core/layout/slot-name.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { slotsAtRisk } from '../../core/model/slot-risks.ts';
import { column, nodeClient, primarySql, serversOf } from '../observe/node-access.ts';
import type { NodeContext } from './observe.ts';
import type { NoTurn } from './run-window.ts';

const REQUEST_MS = 10_000;
const PHYSICAL_SLOTS = "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT temporary";

/** Why the primary must stay, such as a loss that the file does not accept. Throws if that cannot be read. */
export async function switchoverObstacle(context: NodeContext): Promise<NoTurn | undefined> {
  const client = await nodeClient();
  const { view } = await client.dcs.read(client.cluster);
  const leader = leaderMember(view);
  if (leader === undefined) return { state: 'waiting', reason: 'the cluster has no primary' };
  if (view.failover.value?.scheduledAt !== undefined)
    return { state: 'waiting', reason: 'another switchover is scheduled' };
  if (!context.acceptedLosses.includes('unlogged_tables')) {
    const tables = await callFeature(client, leader, { ...READ_UNLOGGED, budgetMs: REQUEST_MS });
    if (tables.count > 0) return loss('skipped', unloggedText(tables));
    if (tables.unchecked.length > 0)
      return loss('waiting', `could not look for unlogged tables in ${databasesText(tables.unchecked)}`);
  }
  if (context.acceptedLosses.includes('slots')) return undefined;
  return slotLoss(view, await column(await primarySql(serversOf(context)), PHYSICAL_SLOTS));
}

/** A replica that has just restarted may need time to copy a slot, and a former member's slot expires. */
function slotLoss(view: ClusterView, physical: readonly string[]): NoTurn | undefined {
  const [risk] = slotsAtRisk(view);
  if (risk !== undefined) return loss(risk.kind === 'uncarried' ? 'skipped' : 'waiting', risk.message);
  const permanent = Object.keys(view.config.value?.permanentSlots ?? {});
  const kept = new Set([...permanent, ...view.members.map(({ name }) => slotNameOf(name))]);
  const slot = physical.find((name) => !kept.has(name));
  return slot === undefined ? undefined : loss('waiting', `physical slot ${slot} is not carried to a new primary`);
}

function loss(state: NoTurn['state'], text: string): NoTurn {
  return { state, reason: `${text} (see updates.accept_loss)`, wouldLose: true };
}
