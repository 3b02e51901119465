import type { ComponentChildren } from 'preact';
import { clock, day, DAY_MS, HOUR_MS, MINUTE_MS, TIME_ZONE, zonedDateTime } from '../format.ts';
import type { Backups } from '../protocol.ts';
import { Icon } from './icon.tsx';

const TICKS_MAX = 6;
const STEPS_MS = [
  ...[1, 2, 5, 15, 30].map((minutes) => minutes * MINUTE_MS),
  ...[1, 3, 6, 12].map((hours) => hours * HOUR_MS),
];

interface Tick {
  readonly time: number;
  readonly text: string;
}

/** Round local times, such as full hours or midnights. None is close to the end, where the axis says "Now". */
function ticksBetween(start: number, end: number): readonly Tick[] {
  const leastMs = (end - start) / TICKS_MAX;
  const stepMs = STEPS_MS.find((ms) => ms >= leastMs) ?? Math.ceil(leastMs / DAY_MS) * DAY_MS;
  const ticks = [];
  for (let step = 0; ; step += 1) {
    // Counting on the local clock keeps the ticks round after a change to or from summer time.
    const time = new Date(start).setHours(0, 0, 0, step * stepMs);
    if (time > end - 0.25 * (end - start)) return ticks;
    const hour = clock(time).slice(0, 5);
    if (time >= start) ticks.push({ time, text: hour === '00:00' ? day(time) : hour });
  }
}

interface Props {
  readonly backups: Backups;
  readonly now: number;
}

/** The tables below it hold the same facts as text. */
export function RestoreTimeline({ backups: { ranges, gaps, backups, drills }, now }: Props) {
  const earliest = Math.min(now - 4 * MINUTE_MS, ...[...ranges, ...backups].map(({ from }) => from));
  const spanMs = (now - earliest) * 1.02;
  const start = now - spanMs;
  const percent = (ms: number): string => `${Math.min(100, (100 * ms) / spanMs)}%`;
  const at = (time: number) => ({ left: percent(time - start) });
  const between = (from: number, to: number) => ({ ...at(from), width: percent(to - from) });
  const ticks = ticksBetween(start, now);
  const grid = ticks.map(({ time }) => <i style={at(time)} />);
  return (
    <>
      <div
        class="lanes"
        role="img"
        aria-label={`Timeline of ${backups.length} backups, ${gaps.length} gaps and ${drills.length} drills`}
      >
        <Lane title="Restorable">
          {grid}
          {ranges.map(({ from, to }) => (
            <span class="range" style={between(from, to)} title={`${zonedDateTime(from)} to ${zonedDateTime(to)}`} />
          ))}
          {gaps.map(({ from, to, text }) => (
            <span class="gap" style={between(from, to)} title={text} />
          ))}
        </Lane>
        <Lane title="Backups">
          {grid}
          {backups.map(({ to, type, label }) => (
            <span
              class={`mark ${type === 'full' ? 'full' : 'partial'}`}
              style={at(to)}
              title={`${label}, ${zonedDateTime(to)}`}
            />
          ))}
        </Lane>
        <Lane title="Drills">
          {grid}
          {drills
            .filter((drill) => drill.at >= start)
            .map((drill) => (
              <span
                class={`drill ${drill.isPassed ? 'ok' : 'critical'}`}
                style={at(drill.at)}
                title={`${zonedDateTime(drill.at)}: ${drill.text}`}
              >
                <Icon name={drill.isPassed ? 'ok' : 'critical'} />
              </span>
            ))}
        </Lane>
        <span />
        <Axis ticks={ticks} at={at} />
      </div>
      <Legend />
    </>
  );
}

function Lane({ title, children }: { readonly title: string; readonly children: ComponentChildren }) {
  return (
    <>
      <span class="muted">{title}</span>
      <div class="lane">{children}</div>
    </>
  );
}

function Legend() {
  return (
    <ul class="legend">
      <li>
        <span class="key range" /> Any moment can be restored
      </li>
      <li>
        <span class="key gap" /> Gap in the WAL archive
      </li>
      <li>
        <span class="key mark full" /> Full backup
      </li>
      <li>
        <span class="key mark partial" /> Differential or incremental
      </li>
      <li>Times are in {TIME_ZONE}</li>
    </ul>
  );
}

function Axis({ ticks, at }: { readonly ticks: readonly Tick[]; readonly at: (time: number) => { left: string } }) {
  return (
    <div class="axis">
      {ticks.map(({ time, text }) => (
        <span key={time} style={at(time)}>
          {text}
        </span>
      ))}
      <span>Now</span>
    </div>
  );
}
