// Whichever alert reports a lost machine first, its message names the member, and says whether a failover happened.
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { lastFailover } from '../../health/conditions/events.ts';
import { isolation } from '../../health/conditions/isolation.ts';
import type { Snapshot } from '../../health/snapshot.ts';
import { topologyOf } from '../../health/topology.ts';
import { type Ledger, RELATED_MS } from '../ledger/ledger.ts';
import { isActive, plainSummary } from '../ledger/transitions.ts';
import type { Notification } from './notification.ts';

/** Keeps a message within Telegram's 4096 characters. */
const ADDED_LENGTH_MAX = 150;
/** A failover may precede the expiry of the member's key by `ttl`, and by this much more. */
const EARLIER_MS = 30_000;

/** A sender that may be cut off adds nothing, because it cannot tell who is lost. */
export function withLostMembers(notification: Notification, ledger: Ledger, snapshot: Snapshot): Notification {
  const { alert, member, summary } = notification;
  const { view, silentAgents = [] } = snapshot;
  if (!mayBeFirst(notification) || view === undefined || isolation(snapshot) !== undefined) return notification;
  const startedMs = Date.parse(notification.started_at);
  const lost = silentAgents.filter((name) => !wasDownLongBefore(name, startedMs, ledger));
  if (lost.length === 0 && alert !== 'member_down') return notification;
  // These two summaries already say who is gone.
  const names = lost.filter((name) => alert !== 'no_primary' && !(alert === 'member_down' && name === member));
  const who = `${names.join(' and ')} ${names.length === 1 ? 'does' : 'do'} not answer`;
  const parts = [
    ...(names.length === 0 ? [] : [plainSummary(who, ADDED_LENGTH_MAX)]),
    summary,
    ...(alert === 'failover' ? [] : [plainSummary(failoverText(startedMs, view, snapshot), ADDED_LENGTH_MAX)]),
  ];
  return { ...notification, summary: parts.join('; ') };
}

/** People first hear of a short loss when it is over. */
function mayBeFirst({ status, alert, conversation }: Notification): boolean {
  return status === 'firing' || (status === 'resolved' && alert === 'member_down' && conversation !== undefined);
}

function wasDownLongBefore(name: string, atMs: number, { incidents }: Ledger): boolean {
  return incidents.some(
    (it) => it.alert === 'member_down' && it.member === name && isActive(it) && atMs - it.startedMs > RELATED_MS,
  );
}

function failoverText(startedMs: number, view: ClusterView, snapshot: Snapshot): string {
  const { leader } = topologyOf(snapshot);
  if (leader === undefined) return 'no failover has completed yet';
  if (!isHistoryCurrent(view)) return `${leader} holds the leader lock`;
  const promotedMs = Date.parse(view.history.value?.at(-1)?.at ?? '');
  if (!(promotedMs >= startedMs - (view.config.value?.ttlMs ?? 0) - EARLIER_MS))
    return `no failover happened, and the primary is ${leader}`;
  const failover = snapshot.history && lastFailover(view, snapshot.history);
  if (failover === undefined) return `${leader} became the primary at ${new Date(promotedMs).toISOString()}`;
  return `a failover happened: ${failover.summary}`;
}

/** A new primary writes /history shortly after its promotion. A standby leader records no change there. */
function isHistoryCurrent(view: ClusterView): boolean {
  const { role, timeline } = leaderMember(view)?.data ?? {};
  return role === 'primary' && (timeline === 1 || view.history.revision > (view.leader?.term ?? Infinity));
}
