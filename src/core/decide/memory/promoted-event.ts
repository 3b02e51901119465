import { REPLICATION_ERRORS } from '../../../errors/replication.ts';
import type { FinishedJob } from '../../model/job.ts';
import type { Memory } from '../../model/memory.ts';
import type { Observation } from '../../model/observation.ts';
import type { EventDraft, Evidence } from '../context/ruling.ts';

/**
 * Records how long ago the leader lock was acquired, the promotion was requested and the server accepted writes. All
 * three use one clock, and stay exact if the event is reported late.
 */
export function promotedEvent({ outcome, startedMs, endedMs }: FinishedJob, { lease, nowMs }: Observation): EventDraft {
  const { timeline, promotion } = outcome.kind === 'done' ? outcome.facts : {};
  const held: Evidence = lease.kind === 'held' ? { reign: lease.term, keyAgoMs: nowMs - lease.takenMs } : {};
  const sent: Evidence =
    promotion === undefined ? {} : { sentAgoMs: nowMs - promotion.sentMs, openAgoMs: nowMs - promotion.openMs };
  return {
    kind: 'postgres.promoted',
    text: `promoted PostgreSQL to primary${timeline === undefined ? '' : ` on timeline ${timeline}`}`,
    evidence: { tookMs: endedMs - startedMs, ...held, ...(timeline === undefined ? {} : { timeline }), ...sent },
  };
}

/** Reported at promotion, when the old leader can no longer be asked. */
export function unreadySlots({ slots }: Memory): readonly EventDraft[] {
  const unready = slots.readiness?.unready ?? [];
  if (unready.length === 0) return [];
  const names = unready.join(', ');
  const problem = REPLICATION_ERRORS.slotsUnready({ slots: names });
  return [{ kind: 'slots.unready', text: problem.message, problem, evidence: { slots: names } }];
}
