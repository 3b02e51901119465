// A lost machine's proxies and etcd are missed long before its member's key expires. Their warnings wait for `member_down`,
// so that the first message is about the machine.
import { HOLDS } from '../../core/operations/holds.ts';
import { CONDITIONS } from '../health/catalog.ts';
import type { Subject } from '../health/verdict.ts';
import type { Ledger } from './ledger/ledger.ts';
import { type Change, isActive } from './ledger/transitions.ts';

/** Twice the default `ttl`. A member that only this observer cannot reach never gets a `member_down`. */
const WAIT_MAX_MS = 60_000;

/** The members that do not answer or are known to be down, and whose `member_down` has not fired. */
export function unreportedMembers(
  { incidents }: Ledger,
  pending: readonly Change[],
  silent: readonly string[],
): readonly string[] {
  const down = (subjects: readonly Subject[]): readonly string[] =>
    subjects.filter(({ alert }) => alert === 'member_down').map(({ member }) => member);
  const reported = down(incidents.filter(isActive));
  const found = down(pending.filter(({ kind }) => kind === 'fire').map(({ subject }) => subject));
  return [...silent, ...found].filter((name) => !reported.includes(name));
}

/** A lost machine causes what a planned reboot does. */
function mayFollowFrom(members: readonly string[], { alert, member }: Subject): boolean {
  const { severity, heldWith = alert } = CONDITIONS[alert];
  if (members.length === 0 || severity !== 'warning' || alert === 'member_down') return false;
  const { alerts, memberAlerts } = HOLDS['host restart'];
  const caused: readonly string[] = [...alerts, ...(members.includes(member) ? memberAlerts : [])];
  return caused.includes(alert) || caused.includes(heldWith);
}

/**
 * As after a hold, the alert's usual delay starts when its wait ends. It keeps the time at which it began, and so stays in one
 * incident with `member_down`. That is also why an alert waits, and is not dropped, while its machine is silenced.
 */
export function withWait(change: Change, unreported: readonly string[], isSilenced: boolean, nowMs: number): Change {
  if (change.kind !== 'fire') return change;
  if (isSilenced) return { ...change, isWaiting: true, heldAtMs: nowMs };
  const { heldBy, subject, waitEndMs = nowMs + WAIT_MAX_MS } = change;
  const isWaiting = heldBy === undefined && nowMs < waitEndMs && mayFollowFrom(unreported, subject);
  return { ...change, isWaiting, ...(isWaiting && { waitEndMs, heldAtMs: nowMs }) };
}
