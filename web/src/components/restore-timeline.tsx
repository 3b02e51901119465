import type { ComponentChildren } from 'preact';
import { clock, dateTime, day, DAY_MS, MINUTE_MS } from '../format.ts';
import type { Backups } from '../protocol.ts';
import { Icon } from './icon.tsx';

const TICKS = [0, 0.25, 0.5, 0.75];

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
  const tickText = (time: number): string =>
    spanMs > 30 * DAY_MS ? day(time) : `${day(time)} ${clock(time).slice(0, 5)}`;
  return (
    <>
      <div
        class="lanes"
        role="img"
        aria-label={`Timeline of ${backups.length} backups, ${gaps.length} gaps and ${drills.length} drills`}
      >
        <Lane title="Restorable">
          {ranges.map(({ from, to }) => (
            <span class="range" style={between(from, to)} title={`${dateTime(from)} to ${dateTime(to)}`} />
          ))}
          {gaps.map(({ from, to, text }) => (
            <span class="gap" style={between(from, to)} title={text} />
          ))}
        </Lane>
        <Lane title="Backups">
          {backups.map(({ to, type, label }) => (
            <span
              class={`mark ${type === 'full' ? 'full' : 'partial'}`}
              style={at(to)}
              title={`${label}, ${dateTime(to)}`}
            />
          ))}
        </Lane>
        <Lane title="Drills">
          {drills
            .filter((drill) => drill.at >= start)
            .map((drill) => (
              <span
                class={`drill ${drill.isPassed ? 'ok' : 'critical'}`}
                style={at(drill.at)}
                title={`${dateTime(drill.at)}: ${drill.text}`}
              >
                <Icon name={drill.isPassed ? 'ok' : 'critical'} />
              </span>
            ))}
        </Lane>
        <span />
        <div class="axis">
          {TICKS.map((part) => (
            <span key={part}>{tickText(start + part * spanMs)}</span>
          ))}
          <span>Now</span>
        </div>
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
    </ul>
  );
}
