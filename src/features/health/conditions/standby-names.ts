// PostgreSQL knows a synchronous standby only by its application_name, which any replication client can choose. The leader cannot
// prevent the harm, because the client's first report releases every waiting commit.
import { slotNameOf } from '../../../core/basics/slot-name.ts';
import { type Conditions, eachServer } from '../condition.ts';

export const STANDBY_NAME_CONDITIONS = {
  standby_name_reused: {
    title: "another client confirms commits under a standby's name",
    severity: 'critical',
    about: 'member',
    hint: 'stop that client, and give it an application_name that no member has',
    delay: 'short',
    isNeverHeld: true,
    detect: eachServer(({ member, postgres }, _limits, { view }) => {
      const config = view?.config.value;
      const senders = postgres?.listed_senders;
      if (view === undefined || config === undefined || senders === undefined) return undefined;
      if (config.synchronousMode === 'off' || !config.useSlots) return [];
      return senders
        .filter(({ name, slot }) => slot !== slotNameOf(name))
        .map(({ name, pid, client_addr: address, slot }) => ({
          summary: `a replication client at ${address ?? 'a local socket'} confirms commits on ${member} under the name of the standby ${name}; a failover can lose them`,
          evidence: [
            `its WAL sender has pid ${pid}, and uses ${slot === null ? 'no slot' : `the slot ${slot}`} instead of ${slotNameOf(name)}`,
          ],
          fix: `Stop that client, and give it an application_name that no member has. Keep ${member} running until a replica has caught up.`,
        }));
    }),
  },
} satisfies Conditions;
