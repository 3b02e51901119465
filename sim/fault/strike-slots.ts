import type { SimSlot } from '../database/disk.ts';
import { isInUse, physicalSlot } from '../database/slots.ts';
import type { SimMember } from '../cluster/member.ts';
import type { Chance } from '../time/chance.ts';

interface SlotFaultContext {
  readonly victim: SimMember;
  readonly chance: Chance;
}

type Strike = (context: SlotFaultContext) => undefined;

function anyIdle({ victim, chance }: SlotFaultContext): readonly [string, SimSlot] | undefined {
  const { server } = victim.host;
  return chance.pick([...(server?.files.slots ?? [])].filter(([name]) => !isInUse(server, name)));
}

/** Changes to replication slots that the agent did not make. */
export const SLOT_STRIKES: Readonly<Record<'slot-dropped' | 'slot-lost' | 'slot-strayed', Strike>> = {
  'slot-dropped': (context) => {
    const found = anyIdle(context);
    if (found !== undefined) context.victim.host.server?.files.slots.delete(found[0]);
    return undefined;
  },
  'slot-lost': (context) => {
    const found = anyIdle(context);
    if (found !== undefined) found[1].isLost = true;
    return undefined;
  },
  'slot-strayed': ({ victim }) => {
    const { server } = victim.host;
    server?.files.slots.set('stray', physicalSlot(server.log().lsn));
    return undefined;
  },
};
