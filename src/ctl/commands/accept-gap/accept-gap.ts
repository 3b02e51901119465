import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { gapText, isCertain, named, NO_SLOT_RECORD } from '../../../core/model/slot-record.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { REPLICATION_ERRORS } from '../../../errors/replication.ts';
import { Refusal } from '../../../system/refusal.ts';
import { confirmPlan } from '../../confirm-plan.ts';
import type { Session } from '../../session.ts';
import type { AcceptGapInput } from './command.ts';

/** Marks a slot's gap as accepted in etcd. The leader does the rest. */
export async function acceptGap(input: AcceptGapInput, session: Session): Promise<number> {
  const { slot } = input;
  const { terminal, dcs } = session;
  const cluster = namedCluster(input.cluster, session);
  const { view } = await readExisting(cluster, session);
  const { value: record = NO_SLOT_RECORD, revision = 0 } = view.slots ?? {};
  const gap = named(record.gaps, slot);
  if (gap === undefined)
    throw new Refusal(
      REPLICATION_ERRORS.noSlotGap({ slot, slots: record.gaps.map(({ name }) => name).join(', ') || 'none' }),
    );
  terminal.out(`The consumer of slot ${slot} may have missed changes: ${gapText(gap)} (${gap.at}).`);
  if (isCertain(gap))
    terminal.out(
      'The leader will drop the slot if it is invalid, and create it again if it is permanent. A new slot does not deliver the missed changes.',
    );
  const action = `accept the gap of slot ${slot}`;
  const question = `Accept the gap of slot ${slot}?`;
  const declined = CTL_ERRORS.declined({ action: 'accept-gap' });
  if (!(await confirmPlan({ action, question, declined }, input, terminal))) return 0;
  const gaps = record.gaps.map((each) => (each === gap ? { ...gap, isAccepted: true } : each));
  await dcs.writeSlotRecord(cluster, { ...record, gaps }, revision);
  await dcs.record(cluster, `accept-gap: slot ${slot} (${gap.cause}, found at ${gap.at})`);
  terminal.out(`Accepted the gap of slot ${slot}.`);
  return 0;
}
