// The two durations of a leader change: what clients saw, and what the agents' steps took.
import { durationText } from '../../../src/core/model/units.ts';
import { type Interruption, interruptionsOf, lengthOf, liveAvailability } from '../availability.ts';
import type { Live } from '../live.ts';
import type { LeaderChange } from '../protocol.ts';

/** The clocks of the members may differ by this much. */
const SKEW_MS = 2_000;

export function ChangeFigures({ change, live }: { readonly change: LeaderChange; readonly live: Live }) {
  const interruptions = interruptionsOf(change, liveAvailability(live)?.interruptions ?? []);
  return (
    <span class="change-figures">
      {interruptions.length > 0 && <b>{clientsText(interruptions)}</b>}
      <span class="muted">
        {startName(change, interruptions)} to promotion: {durationText(change.totalMs)}
      </span>
    </span>
  );
}

function clientsText(interruptions: readonly Interruption[]): string {
  const unknownMs = lengthOf(interruptions.flatMap(({ unknown }) => unknown));
  const length = durationText(lengthOf(interruptions));
  if (unknownMs > 0) return `Clients could not write for up to ${length} (${durationText(unknownMs)} not observed)`;
  return interruptions.every(({ isOver }) => isOver)
    ? `Clients could not write for about ${length}`
    : 'Clients cannot write yet';
}

/** The members' first step is not the failure if they have recorded none, or if the outage may have begun earlier. */
function startName({ kind, at, totalMs, isStartKnown }: LeaderChange, interruptions: readonly Interruption[]): string {
  if (kind === 'switchover') return 'Start';
  const isLate = interruptions.some(({ from }) => from < at - totalMs - SKEW_MS);
  return isStartKnown && !isLate ? 'Failure' : 'First recorded step';
}
