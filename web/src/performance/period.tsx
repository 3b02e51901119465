// The chosen period. It lives in the address, so that it has a link and the back button works.
import { Segments, Select } from '../components/layout.tsx';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../format.ts';
import { useHash } from '../hash.ts';
import type { Period } from '../../../src/features/history/model.ts';

export interface Choice {
  /** Undefined while the page follows the last `spanMs`. */
  readonly fixed: Period | undefined;
  readonly spanMs: number;
  /** Empty for all. */
  readonly member: string;
}

const RANGES = [
  [String(15 * MINUTE_MS), '15 min'],
  [String(HOUR_MS), '1 hour'],
  [String(DAY_MS), '24 hours'],
  [String(7 * DAY_MS), '7 days'],
  [String(14 * DAY_MS), '14 days'],
] as const;

export function useChoice(): Choice {
  const [, parameters] = useHash();
  const text = (name: string): string => parameters.get(name) ?? '';
  const from = Date.parse(text('from'));
  const to = Date.parse(text('to'));
  const member = text('member');
  if (from < to) return { fixed: { from_ms: from, to_ms: to }, spanMs: to - from, member };
  return { fixed: undefined, spanMs: Number(RANGES.find(([ms]) => ms === text('last'))?.[0] ?? HOUR_MS), member };
}

export function queryOf({ fixed, spanMs, member }: Choice): string {
  const iso = (at: number): string => `${new Date(at).toISOString().slice(0, 19)}Z`;
  const period = fixed === undefined ? `last=${spanMs}` : `from=${iso(fixed.from_ms)}&to=${iso(fixed.to_ms)}`;
  return member === '' ? period : `${period}&member=${encodeURIComponent(member)}`;
}

export function linkTo(choice: Choice): string {
  return `#/performance?${queryOf(choice)}`;
}

export function choose(choice: Choice): void {
  location.hash = linkTo(choice);
}

/** What the charts show: a fixed period with its surroundings. */
export function surroundings(choice: Choice): Choice {
  const { fixed, spanMs } = choice;
  const marginMs = Math.max(spanMs, MINUTE_MS);
  return { ...choice, fixed: fixed && { from_ms: fixed.from_ms - 2 * marginMs, to_ms: fixed.to_ms + marginMs } };
}

interface ControlProps {
  readonly choice: Choice;
  readonly now: number;
  readonly members: readonly string[];
}

export function PeriodControls({ choice, now, members }: ControlProps) {
  const names = [...new Set(['', ...members, choice.member])];
  const minute = now - (now % MINUTE_MS);
  return (
    <div class="buttons period">
      <Segments
        label="Time range"
        value={choice.fixed === undefined ? String(choice.spanMs) : ''}
        options={RANGES}
        onChange={(ms) => choose({ ...choice, fixed: undefined, spanMs: Number(ms) })}
      />
      <Select
        label="Load on"
        value={choice.member}
        options={names.map((name) => [name, name || 'All members'] as const)}
        onChange={(member) => choose({ ...choice, member })}
      />
      <details>
        <summary class="button">Other times</summary>
        <TimesForm
          key={queryOf(choice)}
          period={choice.fixed ?? { from_ms: minute - choice.spanMs, to_ms: minute }}
          onChange={(fixed) => choose({ ...choice, fixed })}
        />
      </details>
    </div>
  );
}

function TimesForm({ period, onChange }: { readonly period: Period; readonly onChange: (period: Period) => void }) {
  const field = (label: string, at: number) => (
    <label class="inline-field">
      <span>{label}</span>
      <input type="datetime-local" required defaultValue={localInput(at)} />
    </label>
  );
  const submit = (form: HTMLFormElement): void => {
    const times = Array.from(form.querySelectorAll('input'), ({ value }) => Date.parse(value));
    const from = Math.min(...times);
    form.closest('details')?.removeAttribute('open');
    onChange({ from_ms: from, to_ms: Math.max(...times, from + MINUTE_MS) });
  };
  return (
    <form
      class="buttons"
      onSubmit={(event) => {
        event.preventDefault();
        submit(event.currentTarget);
      }}
    >
      {field('From', period.from_ms)}
      {field('To', period.to_ms)}
      <button type="submit" class="button primary">
        Show
      </button>
    </form>
  );
}

function localInput(at: number): string {
  return new Date(at - new Date(at).getTimezoneOffset() * MINUTE_MS).toISOString().slice(0, 16);
}
