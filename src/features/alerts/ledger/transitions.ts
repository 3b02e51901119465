// When alerts fire and resolve.
import { createHash } from 'node:crypto';
import { oneLine } from '../../../core/basics/one-line.ts';
import { CONDITIONS } from '../../health/catalog.ts';
import { type Finding, keyOf, type Subject, type Verdict } from '../../health/verdict.ts';
import type { HeldBy } from '../status.ts';
import { closeSuperseded, type Incident, latestIncidents, type Ledger } from './ledger.ts';

const SUMMARY_LENGTH_MAX = 1_000;
/** Both the history and the events must have arrived before a promotion can be distinguished from a switchover. */
const FAILOVER_DELAY_MS = 3_000;

/** A difference between the verdict and the ledger. Its times are on the boot clock. */
export type Change = {
  readonly sinceMs: number;
  readonly heldBy?: HeldBy | undefined;
  /** When it was last held back. */
  readonly heldAtMs?: number | undefined;
  /** The phase that has held it last, and the time from which its limit counts. */
  readonly phase?: { readonly name: string | undefined; readonly sinceMs: number };
  /** It waits for the alert of a lost member, until `waitEndMs` at most, or for the end of its machine's silence. */
  readonly isWaiting?: boolean;
  readonly waitEndMs?: number;
} & ({ readonly kind: 'fire'; readonly subject: Finding } | { readonly kind: 'resolve'; readonly subject: Incident });

export interface Delays {
  readonly noPrimaryDelayMs: number;
  readonly delayMs: number;
}

/** What another member sees right now. */
export interface Opinion {
  readonly seesPrimary: boolean;
  readonly findings: readonly Subject[];
}

/** The changes that the verdict calls for. One that was already in `earlier` keeps its time. */
export function pendingChanges(ledger: Ledger, verdict: Verdict, earlier: readonly Change[], nowMs: number): Change[] {
  const latest = latestIncidents(ledger.incidents);
  const firing = new Set(verdict.findings.map(keyOf));
  // The delay does not start again when the observer learns more about an outage.
  const isSame = (a: Subject, b: Subject): boolean => keyOf(a) === keyOf(b) || (isOutage(a) && isOutage(b));
  const times = (kind: Change['kind'], subject: Subject): Omit<Change, 'kind' | 'subject'> =>
    earlier.find((change) => change.kind === kind && isSame(change.subject, subject)) ?? { sinceMs: nowMs };
  const isNew = (finding: Finding): boolean =>
    finding.event === undefined
      ? !isActive(latest.get(keyOf(finding)))
      : !ledger.incidents.some(({ event }) => event === finding.event);
  const ended = [...latest.values()].filter(
    (incident) => isActive(incident) && !firing.has(keyOf(incident)) && verdict.covers(incident),
  );
  return [
    ...verdict.findings.filter(isNew).map((subject): Change => ({ ...times('fire', subject), kind: 'fire', subject })),
    ...ended.map((subject): Change => ({ ...times('resolve', subject), kind: 'resolve', subject })),
  ];
}

export function isActive(incident: Incident | undefined): boolean {
  return incident !== undefined && incident.resolvedMs === undefined;
}

/** Both alerts mean that the observer reaches no primary. */
export function isOutage({ alert }: Subject): boolean {
  return alert === 'no_primary' || alert === 'member_isolated';
}

/** A paused machine cannot cause these, so they do not wait for `kornak.pause_tolerance`. */
const UNRELATED_TO_PAUSES: ReadonlySet<string> = new Set(['multiple_primaries', 'failover', 'restored']);

function pauseWaitMs({ kind, subject }: Change, pauseToleranceMs = 0): number {
  return kind === 'fire' && !UNRELATED_TO_PAUSES.has(subject.alert) ? pauseToleranceMs : 0;
}

function isInGrace(change: Change, lastedMs: number): boolean {
  return change.kind === 'fire' && lastedMs < (change.subject.graceMs ?? -Infinity);
}

export function isDue(change: Change, delays: Delays, nowMs: number, pauseToleranceMs?: number): boolean {
  const { kind, subject, sinceMs, heldBy, heldAtMs = sinceMs } = change;
  const { alert } = subject;
  const lastedMs = nowMs - heldAtMs - pauseWaitMs(change, pauseToleranceMs);
  if (heldBy !== undefined || change.isWaiting === true || isInGrace(change, lastedMs)) return false;
  if (isOutage(subject)) return kind === 'resolve' || lastedMs >= delays.noPrimaryDelayMs;
  const { delay } = CONDITIONS[alert];
  if (delay !== undefined && kind === 'fire') return delay === 'none' || lastedMs >= delays.noPrimaryDelayMs;
  return lastedMs >= (alert === 'failover' || alert === 'restored' ? FAILOVER_DELAY_MS : delays.delayMs);
}

/**
 * Members can disagree, and must not take turns firing and resolving. A primary exists if any member reaches it. Any other
 * problem exists if any member sees it.
 */
export function isContradicted({ kind, subject }: Change, peers: readonly Opinion[]): boolean {
  if (kind === 'fire') return isOutage(subject) && peers.some(({ seesPrimary }) => seesPrimary);
  if (subject.alert === 'no_primary') return false;
  return peers.some(({ findings }) => findings.some((each) => keyOf(each) === keyOf(subject)));
}

/** `wallMs` is when the problem was first seen, or seen to have ended. */
export function withChange(ledger: Ledger, change: Change, scope: string, wallMs: number): Ledger {
  if (change.kind === 'resolve') {
    const resolved = { ...change.subject, resolvedMs: Math.max(wallMs, change.subject.startedMs) };
    return { ...ledger, incidents: ledger.incidents.map((each) => (each.id === resolved.id ? resolved : each)) };
  }
  const { alert, member, event, eventMs = wallMs, summary, seenOnlyBy } = change.subject;
  const sequence = (latestIncidents(ledger.incidents).get(keyOf(change.subject))?.sequence ?? 0) + 1;
  const incident: Incident = {
    id: shortHash([scope, ledger.systemId, alert, member, event ?? sequence]),
    alert,
    member,
    sequence,
    event,
    summary: plainSummary(summary),
    seenOnlyBy,
    startedMs: Math.min(eventMs, wallMs),
    stages: {},
  };
  return { ...ledger, incidents: closeSuperseded([...ledger.incidents, incident]) };
}

export function plainSummary(text: string, lengthMax = SUMMARY_LENGTH_MAX): string {
  const line = oneLine(text);
  return line.length > lengthMax ? `${Array.from(line).slice(0, lengthMax).join('')}…` : line;
}

export function shortHash(parts: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 16);
}
