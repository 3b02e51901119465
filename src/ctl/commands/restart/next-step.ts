// Whose turn it is in a rolling restart. It follows from how the members stand, so that another run can go on anywhere.
import type { JsonRecord } from '../../../core/model/json-record.ts';
import { isRecord } from '../../../core/model/json-record.ts';

export interface Standing {
  readonly name: string;
  readonly leads: boolean;
  readonly mayLead: boolean;
  readonly isVoter: boolean;
  /** When its PostgreSQL was started. */
  readonly startedAt: string;
  /** By parameter, `old_value` and `new_value`; undefined: no restart is pending. */
  readonly pending: JsonRecord | undefined;
}

export interface Step {
  readonly kind: 'restart' | 'switchover';
  readonly name: string;
  readonly why: string;
}

/** A standby does not run with less of these than its primary has. */
const SHARED = [
  'max_connections',
  'max_worker_processes',
  'max_wal_senders',
  'max_prepared_transactions',
  'max_locks_per_transaction',
];

/** undefined: nobody is due. `begun`: who may be on its way down for another run, and goes before any other standby. */
export function nextStep(
  all: readonly Standing[],
  isDue: (member: Standing) => boolean,
  begun?: string,
): Step | undefined {
  const leader = all.find(({ leads }) => leads);
  const rank = ({ name, isVoter }: Standing): number => (name === begun ? -1 : Number(isVoter));
  const standbys = all.filter(({ leads }) => !leads).toSorted((a, b) => rank(a) - rank(b));
  const lowered =
    leader?.pending &&
    witnessesOf(leader, standbys)
      .map((each) => changed(each, -1))
      .find(Boolean);
  const standby = standbys.find((each) => (lowered === undefined ? isDue(each) : changed(each, 1) !== undefined));
  if (standby !== undefined) return { kind: 'restart', name: standby.name, why: 'standby' };
  if (leader === undefined || !isDue(leader)) return undefined;
  const { name } = leader;
  // A successor would keep the higher value that it ran with as a standby.
  if (lowered !== undefined) return { kind: 'restart', name, why: `leader, in place and first: ${lowered} is lowered` };
  if (!standbys.some(({ mayLead }) => mayLead))
    return { kind: 'restart', name, why: 'leader, in place: nobody else may lead' };
  return { kind: 'switchover', name, why: 'leader, by handing over' };
}

/** An old Patroni does not tell why a restart is pending. */
function witnessesOf(leader: Standing, standbys: readonly Standing[]): readonly Standing[] {
  return Object.keys(leader.pending ?? {}).length > 0 ? [leader] : standbys;
}

function changed({ pending = {} }: Standing, direction: 1 | -1): string | undefined {
  return SHARED.find((parameter) => {
    const change = pending[parameter];
    return isRecord(change) && Math.sign(Number(change['new_value']) - Number(change['old_value'])) === direction;
  });
}
