import { durationText } from '../../../src/core/model/units.ts';
import { sentence } from '../format.ts';
import type { LeaderChange } from '../protocol.ts';

export function changeTitle({ kind, from, to }: LeaderChange): string {
  if (from === to) return `${to} became the primary again`;
  return `${kind === 'switchover' ? 'Switchover' : 'Failover'}${from === undefined ? '' : ` from ${from}`} to ${to}`;
}

export function Waterfall({ change }: { readonly change: LeaderChange }) {
  const { steps, cause, actor, isAutomatic } = change;
  const endMs = Math.max(1, ...steps.map(({ startMs, durationMs }) => startMs + durationMs));
  const longestMs = Math.max(...steps.map(({ durationMs }) => durationMs));
  const percent = (ms: number): string => `${(100 * ms) / endMs}%`;
  return (
    <div class="waterfall">
      <dl class="pairs">
        <dt>Cause</dt>
        <dd>{sentence(cause)}</dd>
        <dt>Actor</dt>
        <dd>{actor ?? (isAutomatic ? 'Kornak, automatically' : 'Not recorded, or no longer in the audit')}</dd>
      </dl>
      <ol>
        {steps.map(({ name, member, text, startMs, durationMs }) => (
          <li key={name} class={durationMs === longestMs ? 'longest' : undefined}>
            <div>
              <b>{name}</b>
              <p class="muted">{text.startsWith(`${member} `) ? text : `${member}: ${text}`}</p>
            </div>
            <div class="track">
              <span style={{ left: `min(${percent(startMs)}, 100% - 3px)`, width: percent(durationMs) }} />
            </div>
            <span class="number">{durationText(durationMs)}</span>
          </li>
        ))}
      </ol>
    </div>
  );
}
