// The two durations of a leader change: what clients saw, and what the agents' steps took.
import { durationText } from '../../../src/core/model/units.ts';
import type { Live } from '../live.ts';
import type { LeaderChange, Period } from '../protocol.ts';

/** The probe learns of a short leader change only after it, and another member's clock may differ. */
const NOTICED_WITHIN_MS = 2_000;

export function ChangeFigures({ change, live }: { readonly change: LeaderChange; readonly live: Live }) {
  const clients = clientsText(change, live.reports?.availability.value?.history?.outages ?? []);
  return (
    <span class="change-figures">
      {clients !== undefined && <b>{clients}</b>}
      <span class="muted">
        {change.kind === 'switchover' ? 'Start' : 'Failure'} to promotion: {durationText(change.totalMs)}
      </span>
    </span>
  );
}

/** Words the outage that the availability card lists for this change. Undefined if the probe has recorded none. */
function clientsText({ at, totalMs, kind }: LeaderChange, newestFirst: readonly Period[]): string | undefined {
  const startMs = at - totalMs;
  const outage = newestFirst.find(({ from, to = Infinity }) => from <= at + NOTICED_WITHIN_MS && to >= startMs);
  if (outage === undefined) return undefined;
  if (outage.to === undefined) return 'Clients cannot write yet';
  // A primary fails between two attempts of the probe.
  const precision = kind === 'failover' && outage.from > startMs ? 'at least' : 'about';
  return `Clients could not write for ${precision} ${durationText(outage.to - outage.from)}`;
}
