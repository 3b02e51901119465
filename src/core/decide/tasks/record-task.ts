// The leader's upkeep of `kornak/slots`.
import { REPLICATION_ERRORS } from '../../../errors/replication.ts';
import { encodeSlotRecord } from '../../layout/slots-key.ts';
import { gapText, isCertain, named, type SlotGap, type SlotRecord } from '../../model/slot-record.ts';
import { nextRecord } from '../../slots/next-record.ts';
import { LIMITS } from '../context/limits.ts';
import { type EventDraft, startJob } from '../context/ruling.ts';
import { recordInputOf } from '../questions/slots/slot-context.ts';
import type { Leading, Task } from './task.ts';

/** Must precede a new leader's first write of /status, which replaces the evidence of a clean handover. */
export function recordTask({ ctx, held }: Leading): Task | undefined {
  const input = recordInputOf(ctx);
  if (input === undefined) return undefined;
  const value = nextRecord(input);
  if (isCurrent(input.stored, value)) return undefined;
  const found = value.gaps.filter((gap) => !input.stored.gaps.includes(gap));
  const ruledOut = input.stored.gaps.filter(
    (gap) => !gap.isAccepted && gap.awaits !== undefined && named(value.gaps, gap.name) === undefined,
  );
  // Only a checkpoint removes the WAL that a dropped slot has released. The one after a promotion does that too.
  const mayCheckpoint = ctx.obs.job === undefined && ctx.mem.checkpointTerm === held.term;
  const freesWal = mayCheckpoint && found.some(({ cause }) => cause === 'disk');
  return {
    why: 'recording the logical slots',
    level: 'DEBUG',
    steps: [
      { kind: 'writeSlotRecord', term: held.term, value, revision: ctx.view?.slots?.revision ?? 0 },
      ...(freesWal ? [startJob(ctx, { kind: 'checkpoint' }, LIMITS.checkpointMs)] : []),
    ],
    events: ctx.obs.undone === 'writeSlotRecord' ? [] : [...found.map(gapEvent), ...ruledOut.map(ruledOutEvent)],
  };
}

/** Without slots, a change of leader needs no write. */
function isCurrent(stored: SlotRecord, next: SlotRecord): boolean {
  const { leader, timeline } = next.slots.length === 0 ? stored : next;
  return encodeSlotRecord(stored) === encodeSlotRecord({ ...next, leader, timeline });
}

function ruledOutEvent({ name, awaits }: SlotGap): EventDraft {
  const text = `the consumer of logical slot ${name} has no gap: the failover lost no WAL of ${awaits?.member}`;
  return { kind: 'slots.verified', text, evidence: { slot: name } };
}

function gapEvent(gap: SlotGap): EventDraft {
  const error = isCertain(gap) ? REPLICATION_ERRORS.slotGap : REPLICATION_ERRORS.slotGapPossible;
  const problem = error({ slot: gap.name, reason: gapText(gap) });
  return { kind: 'slots.gap', text: problem.message, problem, evidence: { slot: gap.name, cause: gap.cause } };
}
