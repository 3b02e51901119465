import type { FailoverInput } from './failover.ts';
import { clusterVerdict, type Verdict } from './finding.ts';

/** A restore or its undo has recently replaced the cluster's data. */
export function restoredVerdict({ view, events, nowMs, windowMs }: FailoverInput): Verdict {
  const none = clusterVerdict('restored', undefined);
  if (view.restore?.value?.restored === undefined) return none;
  const last = events().findLast(({ kind }) => kind === 'restore.finished');
  if (last === undefined || !(Math.abs(nowMs - last.wallMs) < windowMs)) return none;
  return {
    ...none,
    findings: [{ alert: 'restored', member: '', summary: last.text, event: `restore/${last.wallAt}` }],
  };
}
