// The alerts that each phase of planned work causes by design. An operation stores the hold of its current phase in its record, so that
// a member that does not know the phase still respects it. The catalog of conditions names the alerts that nothing can hold back.
import { MINUTE_MS } from '../basics/magnitudes.ts';
import { countField, isList } from '../layout/fields.ts';
import { isRecord } from '../basics/json-record.ts';

interface Phase {
  /** Held whichever member they are about. */
  readonly alerts: readonly string[];
  /** Held only for the members that the operation names. */
  readonly memberAlerts?: readonly string[];
  /** Applies if the plan has no estimate. */
  readonly limitMs: number;
}

const MEMBER_AWAY = ['member_down', 'replica_lagging', 'member_cannot_archive'];
const FEWER_REPLICAS = ['sync_degraded', 'sync_not_remote', 'no_candidate'];
const NO_WRITES = ['no_primary', 'replica_lagging', 'proxy_failing', 'pool_queue', ...FEWER_REPLICAS];

export const HOLDS = {
  switchover: { alerts: NO_WRITES, memberAlerts: MEMBER_AWAY, limitMs: 30_000 },
  'member restart': { alerts: FEWER_REPLICAS, memberAlerts: MEMBER_AWAY, limitMs: 5 * MINUTE_MS },
  'host restart': {
    alerts: [...FEWER_REPLICAS, 'proxy_failing', 'proxy_offline'],
    memberAlerts: MEMBER_AWAY,
    limitMs: 10 * MINUTE_MS,
  },
  'leader restart': { alerts: NO_WRITES, memberAlerts: MEMBER_AWAY, limitMs: MINUTE_MS },
  'cluster stop': { alerts: [...NO_WRITES, ...MEMBER_AWAY], limitMs: 5 * MINUTE_MS },
  'replica rebuild': { alerts: [...FEWER_REPLICAS, ...MEMBER_AWAY], limitMs: 15 * MINUTE_MS },
} as const satisfies Readonly<Record<string, Phase>>;

/** As it is stored in a record. */
export interface Hold {
  readonly phase: string;
  readonly alerts: readonly string[];
  readonly member_alerts: readonly string[];
  readonly members: readonly string[];
  /** How long a problem may last. Each observer measures that on its own clock. */
  readonly limit_ms: number;
}

/** Pass it to the operation's `confirm` before the phase begins. It applies until it is replaced, or the operation ends. */
export function holdFor(
  phase: keyof typeof HOLDS,
  { members = [], estimateMs }: { readonly members?: readonly string[]; readonly estimateMs?: number | undefined } = {},
): Hold {
  const { alerts, memberAlerts = [], limitMs }: Phase = HOLDS[phase];
  return {
    phase,
    alerts: [...new Set(alerts)],
    member_alerts: memberAlerts,
    members,
    limit_ms: Math.ceil(estimateMs ?? limitMs),
  };
}

/** How long this operation may hold an alert back. 0 if it has ended or lost its owner, or if its hold is unreadable. */
export function holdLimitMs(
  { state, hold }: { readonly state: string; readonly hold?: unknown },
  alert: string,
  member: string,
): number {
  if (state !== 'running' || !isRecord(hold)) return 0;
  const has = (field: keyof Hold, name: string): boolean => {
    const names = hold[field];
    return isList(names) && names.includes(name);
  };
  const isHeld = has('alerts', alert) || (has('member_alerts', alert) && has('members', member));
  return isHeld ? (countField(hold, 'limit_ms') ?? 0) : 0;
}
