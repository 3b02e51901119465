import { useState } from 'preact/hooks';
import { durationText } from '../../../src/core/model/units.ts';
import {
  type AvailabilitySummary,
  type Interruption,
  isOutage,
  lengthOf,
  liveAvailability,
  WINDOW_MS,
} from '../availability.ts';
import { clock, dateTime, sentence, TIME_ZONE } from '../format.ts';
import type { Live } from '../live.ts';
import type { Availability, Span } from '../protocol.ts';
import { Card, Facts, Table, WhenLoaded } from './layout.tsx';
import { Status } from './status.tsx';

const COLUMNS = [{ title: 'From' }, { title: 'No writes for' }, { title: 'Cause', class: 'cause' }];
const SHOWN_AT_FIRST = 5;

type Summary = AvailabilitySummary & { readonly now: number };

export function AvailabilityCard({ live }: { readonly live: Live }) {
  const { state, value, failure } = live.reports?.availability ?? {};
  const summary = liveAvailability(live);
  return (
    <Card
      title="Availability for writes"
      aside={state === 'ok' ? value && <Endpoints {...value} summary={summary} /> : undefined}
    >
      {state === 'off' ? (
        <p class="muted">
          The client probe is off. Set <code>kornak.probe.enabled</code> to measure availability.
        </p>
      ) : (
        <WhenLoaded data={{ value, failure }}>
          {() =>
            summary ? <History {...summary} /> : <p class="muted">The client probe has not reached a primary.</p>
          }
        </WhenLoaded>
      )}
    </Card>
  );
}

function Endpoints({
  prober,
  endpoints,
  working,
  history,
  summary,
}: Availability & { readonly summary: Summary | undefined }) {
  if (prober === undefined) return <Status level="warning">No member is probing</Status>;
  if (summary?.isUnknownNow === true) return <Status level="warning">{prober} cannot tell whether writes work</Status>;
  const isDown = history?.outages.some(({ to }) => to === undefined) === true;
  return (
    <Status level={isDown ? 'critical' : working > 0 && working === endpoints ? 'ok' : 'warning'}>
      {isDown ? 'Writes are failing' : `${working} of ${endpoints} endpoints work`}, as seen from {prober}
    </Status>
  );
}

function History(summary: Summary) {
  const [showsAll, setShowsAll] = useState(false);
  const { interruptions } = summary;
  const shown = showsAll ? interruptions : interruptions.slice(0, SHOWN_AT_FIRST);
  return (
    <div class="availability">
      <Totals {...summary} />
      <Strip {...summary} />
      {shown.length > 0 && <Table label="Outages" columns={COLUMNS} rows={shown.map(cellsOf)} />}
      {interruptions.length > SHOWN_AT_FIRST && (
        <button type="button" class="button" aria-expanded={showsAll} onClick={() => setShowsAll(!showsAll)}>
          {showsAll ? 'Show fewer' : `Show all ${interruptions.length}`}
        </button>
      )}
    </div>
  );
}

function Totals({ from, now, availableMs, downMs, unknownMs, interruptions }: Summary) {
  const outages = interruptions.filter(isOutage);
  const planned = outages.filter((outage) => outage.planned !== undefined).length;
  const unknownDownMs = lengthOf(
    outages.flatMap(({ unknown }) => unknown),
    from,
  );
  // Rounding up could show 100% beside an outage.
  const percent = `${Math.floor((1e5 * availableMs) / (now - from)) / 1e3}%`;
  const span = now - from < WINDOW_MS ? durationText(now - from) : '24 h';
  const none = unknownMs > 0 ? 'None seen' : 'None';
  return (
    <Facts
      items={[
        ['Available', now > from ? percent : '–', unknownMs > 0 ? `or more, of ${span}` : `of ${span}`],
        ['Outages', outages.length, planned > 0 ? `${planned} planned` : undefined],
        [
          'Downtime',
          downMs === 0 ? none : durationText(downMs),
          unknownDownMs > 0 ? `at most, with ${durationText(unknownDownMs)} not observed` : undefined,
        ],
        ['Unknown', unknownMs === 0 ? 'None' : durationText(unknownMs), unknownMs > 0 ? 'not observed' : undefined],
      ]}
    />
  );
}

function Strip({ from: since, now, interruptions, unknownMs }: Summary) {
  const agoPercent = (at: number): number => Math.min(100, Math.max(0, (100 * (now - at)) / WINDOW_MS));
  const part = (kind: string, { from, to }: Span) => (
    <span class={kind} style={{ right: `${agoPercent(to)}%`, width: `${agoPercent(from) - agoPercent(to)}%` }} />
  );
  const outages = interruptions.filter(isOutage);
  return (
    <div>
      <div class="uptime" role="img" aria-label={`Timeline of the last 24 hours. Outages: ${outages.length}.`}>
        {part('up', { from: since, to: now })}
        {outages.map((outage) => part('down', outage))}
        {interruptions.flatMap(({ unknown }) => unknown).map((gap) => part('unobserved', gap))}
      </div>
      <p class="uptime-axis muted">
        <span>24 h ago</span>
        <span>
          {(unknownMs > 0 || now - since < WINDOW_MS) && 'Gray: not observed. '}Times are in {TIME_ZONE}.
        </span>
        <span>Now</span>
      </p>
    </div>
  );
}

function cellsOf({ from, to, isOver, cause, planned, unknown }: Interruption) {
  const length = `${unknown.length > 0 ? 'Up to ' : ''}${durationText(to - from)}`;
  const unobserved = unknown.map((it) => `${clock(it.from)} to ${clock(it.to)} (${durationText(it.to - it.from)})`);
  const notObserved = `Not observed from ${unobserved.join(', and from ')}.`;
  if (cause === undefined) return [dateTime(from), 'Unknown', notObserved];
  return [
    dateTime(from),
    isOver ? length : <Status level="critical">{length} so far</Status>,
    <>
      {planned === undefined ? sentence(cause) : `Planned ${planned}.`}
      {unknown.length > 0 && <p class="muted note">{notObserved}</p>}
    </>,
  ];
}
