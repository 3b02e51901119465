// Chooses the next step of a rolling restart. It depends only on the members' state, so that another run can resume at
// any point.
import { type JsonRecord, isRecord } from '../../core/basics/json-record.ts';

export interface MemberState {
  readonly name: string;
  readonly leads: boolean;
  readonly mayLead: boolean;
  readonly isVoter: boolean;
  /** Its replay is waiting for `recovery_min_apply_delay`. */
  readonly isDelayed?: boolean;
  /** It cannot follow the leader until it restarts. */
  readonly isStuck?: boolean;
  /** When its PostgreSQL was started. */
  readonly startedAt: string;
  /** `old_value` and `new_value` for each parameter, or undefined if no restart is pending. */
  readonly pending: JsonRecord | undefined;
}

export interface Step {
  readonly kind: 'restart' | 'switchover';
  readonly name: string;
  readonly why: string;
  /** It stops the leader. */
  readonly leads?: true | undefined;
}

/** A standby cannot run with a lower value of these parameters than its primary. */
const SHARED = [
  'max_connections',
  'max_worker_processes',
  'max_wal_senders',
  'max_prepared_transactions',
  'max_locks_per_transaction',
];

/**
 * Undefined if no member needs a restart. `begun` is a member that an earlier run may already be restarting; it comes
 * before other standbys.
 */
export function nextStep(
  all: readonly MemberState[],
  isDue: (member: MemberState) => boolean,
  begun?: string,
): Step | undefined {
  const stuck = all.find((each) => each.isStuck === true && isDue(each));
  if (stuck !== undefined) return { kind: 'restart', name: stuck.name, why: 'standby' };
  const leader = all.find(({ leads }) => leads);
  const rank = ({ name, isVoter }: MemberState): number => (name === begun ? -1 : Number(isVoter));
  const standbys = all.filter(({ leads }) => !leads).toSorted((a, b) => rank(a) - rank(b));
  const lowered =
    leader?.pending &&
    reasonSources(leader, standbys)
      .map((each) => changed(each, -1))
      .find(Boolean);
  const standby = standbys.find((each) => (lowered === undefined ? isDue(each) : changed(each, 1) !== undefined));
  if (standby !== undefined) return { kind: 'restart', name: standby.name, why: 'standby' };
  if (leader === undefined || !isDue(leader)) return undefined;
  const { name } = leader;
  // After a switchover, the new leader would keep the higher value that it used as a standby.
  if (lowered !== undefined)
    return { kind: 'restart', name, leads: true, why: `leader, restarted first because ${lowered} is lowered` };
  if (!standbys.some(({ mayLead }) => mayLead))
    return { kind: 'restart', name, leads: true, why: 'leader, restarted in place because no replica can be promoted' };
  return { kind: 'switchover', name, leads: true, why: 'leader, by switchover' };
}

/** The steps that are left, if nothing else changes meanwhile. */
export function expectedSteps(all: readonly MemberState[], isDue: (member: MemberState) => boolean): readonly Step[] {
  const steps: Step[] = [];
  const isDone = ({ name }: MemberState): boolean => steps.some((step) => step.name === name);
  const isLeft = (member: MemberState): boolean => !isDone(member) && isDue(member);
  let states = all;
  for (let step = nextStep(states, isLeft); step !== undefined; step = nextStep(states, isLeft)) {
    steps.push(step);
    states = states.map((state) => (isDone(state) ? { ...state, pending: undefined } : state));
  }
  return steps;
}

/**
 * Like `nextStep`, but only a step that `confirmed` covers. A member that it names may restart as a standby. The leader stops only in
 * the way that it says, and not while another standby has to restart first.
 */
export function nextConfirmedStep(
  confirmed: readonly Step[],
  ...[all, isDue, begun]: Parameters<typeof nextStep>
): Step | undefined {
  const covers = ({ kind, name, leads }: Step): boolean =>
    confirmed.some((it) => it.name === name && (leads === undefined || (it.leads === true && it.kind === kind)));
  const isNamedStandby = ({ name, leads }: MemberState): boolean => !leads && confirmed.some((it) => it.name === name);
  return [nextStep(all, isDue, begun), nextStep(all, (each) => isDue(each) && isNamedStandby(each), begun)].find(
    (step) => step !== undefined && covers(step),
  );
}

/** The first parameter that makes the leader restart in place, given each one's `old_value` and `new_value`. */
export function loweredLimit(pending: JsonRecord | undefined): string | undefined {
  return changed({ pending }, -1);
}

/** A delayed replica can use a lowered parameter only after it has replayed the change, so another restart would not help now. */
export function awaitsReplay(member: MemberState): boolean {
  return member.isDelayed === true && changed(member, -1) !== undefined;
}

/** An old Patroni does not report why a restart is pending, so the standbys' reasons are used instead. */
function reasonSources(leader: MemberState, standbys: readonly MemberState[]): readonly MemberState[] {
  return Object.keys(leader.pending ?? {}).length > 0 ? [leader] : standbys;
}

function changed({ pending = {} }: Pick<MemberState, 'pending'>, direction: 1 | -1): string | undefined {
  return SHARED.find((parameter) => {
    const change = pending[parameter];
    return isRecord(change) && Math.sign(Number(change['new_value']) - Number(change['old_value'])) === direction;
  });
}
