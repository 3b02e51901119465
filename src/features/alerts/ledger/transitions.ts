// When alerts fire and resolve.
import { createHash } from 'node:crypto';
import { oneLine } from '../../../core/layout/one-line.ts';
import { type Finding, keyOf, type Subject, type Verdict } from '../conditions/finding.ts';
import { closeSuperseded, type Incident, latestIncidents, type Ledger } from './ledger.ts';

const SUMMARY_LENGTH_MAX = 1_000;
/** Both the history and the events must have arrived before a promotion can be distinguished from a switchover. */
const FAILOVER_DELAY_MS = 3_000;
/** A switchover has no primary for a while by design, but one that hangs is an outage. */
const SWITCHOVER_DELAY_MS = 60_000;

/** A difference between the verdict and the ledger. `sinceMs` is on the boot clock. */
export type Change = { readonly sinceMs: number } & (
  | { readonly kind: 'fire'; readonly subject: Finding }
  | { readonly kind: 'resolve'; readonly subject: Incident }
);

export interface Delays {
  readonly noPrimaryDelayMs: number;
  readonly delayMs: number;
  readonly isSwitchingOver?: boolean;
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
  const since = (kind: Change['kind'], subject: Subject): number =>
    earlier.find((change) => change.kind === kind && keyOf(change.subject) === keyOf(subject))?.sinceMs ?? nowMs;
  const isNew = (finding: Finding): boolean =>
    finding.event === undefined
      ? !isActive(latest.get(keyOf(finding)))
      : !ledger.incidents.some(({ event }) => event === finding.event);
  const ended = [...latest.values()].filter(
    (incident) => isActive(incident) && !firing.has(keyOf(incident)) && verdict.covers(incident),
  );
  return [
    ...verdict.findings
      .filter(isNew)
      .map((subject): Change => ({ kind: 'fire', subject, sinceMs: since('fire', subject) })),
    ...ended.map((subject): Change => ({ kind: 'resolve', subject, sinceMs: since('resolve', subject) })),
  ];
}

export function isActive(incident: Incident | undefined): boolean {
  return incident !== undefined && incident.resolvedMs === undefined;
}

export function isDue({ kind, subject: { alert }, sinceMs }: Change, delays: Delays, nowMs: number): boolean {
  const lastedMs = nowMs - sinceMs;
  const plannedMs = delays.isSwitchingOver === true ? SWITCHOVER_DELAY_MS : 0;
  if (alert === 'no_primary') return kind === 'resolve' || lastedMs >= Math.max(delays.noPrimaryDelayMs, plannedMs);
  if (alert === 'multiple_primaries' && kind === 'fire') return lastedMs >= delays.noPrimaryDelayMs;
  return lastedMs >= (alert === 'failover' || alert === 'restored' ? FAILOVER_DELAY_MS : delays.delayMs);
}

/**
 * Members can disagree, and must not take turns firing and resolving. A primary exists if any member reaches it. Any other
 * problem exists if any member sees it.
 */
export function isContradicted({ kind, subject }: Change, peers: readonly Opinion[]): boolean {
  if (subject.alert === 'no_primary') return kind === 'fire' && peers.some(({ seesPrimary }) => seesPrimary);
  return kind === 'resolve' && peers.some(({ findings }) => findings.some((each) => keyOf(each) === keyOf(subject)));
}

/** `wallMs` is when the problem began or ended. */
export function withChange(ledger: Ledger, change: Change, scope: string, wallMs: number): Ledger {
  if (change.kind === 'resolve') {
    const resolved = { ...change.subject, resolvedMs: Math.max(wallMs, change.subject.startedMs) };
    return { ...ledger, incidents: ledger.incidents.map((each) => (each.id === resolved.id ? resolved : each)) };
  }
  const { alert, member, event, summary } = change.subject;
  const sequence = (latestIncidents(ledger.incidents).get(keyOf(change.subject))?.sequence ?? 0) + 1;
  const incident: Incident = {
    id: shortHash([scope, ledger.systemId, alert, member, event ?? sequence]),
    alert,
    member,
    sequence,
    event,
    summary: plainSummary(summary),
    startedMs: wallMs,
    stages: {},
  };
  return { ...ledger, incidents: closeSuperseded([...ledger.incidents, incident]) };
}

export function plainSummary(text: string): string {
  const line = oneLine(text);
  return line.length > SUMMARY_LENGTH_MAX ? `${Array.from(line).slice(0, SUMMARY_LENGTH_MAX).join('')}…` : line;
}

export function shortHash(parts: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 16);
}
