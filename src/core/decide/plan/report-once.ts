import type { Memory } from '../../model/memory.ts';
import type { EventDraft, Ruling } from '../context/ruling.ts';

/**
 * A release of the leader lock is retried until its outcome is known, possibly by another rule. Only the first attempt
 * is reported.
 */
export function releaseReportedOnce(
  mem: Memory,
  ruling: Ruling,
): { readonly events: readonly EventDraft[]; readonly releaseReported: number | undefined } {
  const events = ruling.events ?? [];
  const release = ruling.steps?.find((step) => step.kind === 'releaseKey');
  if (release === undefined) return { events, releaseReported: mem.releaseReported };
  const isReported = mem.releaseReported === release.term;
  const isReleased = events.some(({ kind }) => kind === 'leader.released');
  return {
    events: isReported ? events.filter(({ kind }) => kind !== 'leader.released') : events,
    releaseReported: isReleased ? release.term : mem.releaseReported,
  };
}
