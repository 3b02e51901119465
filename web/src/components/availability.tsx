import { useState } from 'preact/hooks';
import { durationText } from '../../../src/core/model/units.ts';
import { dateTime, DAY_MS, heading } from '../format.ts';
import type { Availability, OutageHistory, Period, Report } from '../protocol.ts';
import { Card, Facts, Table, WhenLoaded } from './layout.tsx';
import { Status } from './status.tsx';

const COLUMNS = [{ title: 'Outage' }, { title: 'No writes for' }, { title: 'Cause', class: 'cause' }];
const SHOWN_AT_FIRST = 5;

interface HistoryProps {
  readonly history: OutageHistory;
  readonly now: number;
}

export function AvailabilityCard({
  report,
  now,
}: {
  readonly report: Report<Availability> | undefined;
  readonly now: number;
}) {
  const { state, value, failure, at = now } = report ?? {};
  return (
    <Card title="Availability for writes" aside={state === 'ok' ? value && <Endpoints {...value} /> : undefined}>
      {state === 'off' ? (
        <p class="muted">
          The client probe is off. Set <code>kornak.probe.enabled</code> to measure availability.
        </p>
      ) : (
        <WhenLoaded data={{ value, failure }}>
          {({ history }) =>
            history ? (
              <History history={history} now={at} />
            ) : (
              <p class="muted">The client probe has not reached a primary.</p>
            )
          }
        </WhenLoaded>
      )}
    </Card>
  );
}

function Endpoints({ prober, endpoints, working, history }: Availability) {
  if (prober === undefined) return <Status level="warning">No member is probing</Status>;
  const isDown = history?.outages.some(({ to }) => to === undefined) === true;
  return (
    <Status level={isDown ? 'critical' : working > 0 && working === endpoints ? 'ok' : 'warning'}>
      {isDown ? 'Writes are failing' : `${working} of ${endpoints} endpoints work`}, as seen from {prober}
    </Status>
  );
}

function History({ history, now }: HistoryProps) {
  const [showsAll, setShowsAll] = useState(false);
  const { observedMs, downMs, outages } = history;
  const planned = outages.filter((outage) => outage.planned !== undefined).length;
  const shown = showsAll ? outages : outages.slice(0, SHOWN_AT_FIRST);
  // Rounding up could show 100% beside an outage.
  const percent = observedMs === 0 ? '–' : `${Math.floor(1e5 * Math.max(0, 1 - downMs / observedMs)) / 1e3}%`;
  return (
    <div class="availability">
      <Facts
        items={[
          ['Available', percent, `of ${observedMs < DAY_MS ? durationText(observedMs) : '24 h'}`],
          ['Outages', outages.length, planned > 0 ? `${planned} planned` : undefined],
          ['Downtime', downMs === 0 ? 'None' : durationText(downMs)],
        ]}
      />
      <Strip history={history} now={now} />
      {outages.length > 0 && (
        <Table label="Outages" columns={COLUMNS} rows={shown.map((each) => outageCells(each, now))} />
      )}
      {outages.length > SHOWN_AT_FIRST && (
        <button type="button" class="button" aria-expanded={showsAll} onClick={() => setShowsAll(!showsAll)}>
          {showsAll ? 'Show fewer' : `Show all ${outages.length} outages`}
        </button>
      )}
    </div>
  );
}

function Strip({ history: { since, gaps, outages, observedMs }, now }: HistoryProps) {
  const agoPercent = (at: number): number => Math.min(100, Math.max(0, (100 * (now - at)) / DAY_MS));
  const part = (kind: string, { from, to = now }: Period) => (
    <span class={kind} style={{ right: `${agoPercent(to)}%`, width: `${agoPercent(from) - agoPercent(to)}%` }} />
  );
  return (
    <div>
      <div class="uptime" role="img" aria-label={`Timeline of the last 24 hours. Outages: ${outages.length}.`}>
        {part('up', { from: since })}
        {gaps.map((gap) => part('unobserved', gap))}
        {outages.map((outage) => part('down', outage))}
      </div>
      <p class="uptime-axis muted">
        <span>24 h ago</span>
        {observedMs < DAY_MS && <span>Gray: not observed</span>}
        <span>Now</span>
      </p>
    </div>
  );
}

function outageCells({ from, to, cause, planned }: OutageHistory['outages'][number], now: number) {
  const length = durationText(Math.max(0, (to ?? now) - from));
  return [
    dateTime(from),
    to === undefined ? <Status level="critical">{length} so far</Status> : length,
    planned === undefined ? heading(cause) : `Planned ${planned}`,
  ];
}
