import type { ComponentChildren } from 'preact';
import type { Fetched } from '../api.ts';
import { FailureNotice, Loading } from './status.tsx';

interface Titled {
  readonly title: string;
  readonly children?: ComponentChildren;
}

export function Card({ title, aside, children }: Titled & { readonly aside?: ComponentChildren }) {
  return (
    <section class="card">
      <div class="card-head">
        <h2>{title}</h2>
        {aside !== undefined && <div class="card-aside">{aside}</div>}
      </div>
      {children}
    </section>
  );
}

export function Empty({ title, children }: Titled) {
  return (
    <div class="empty">
      <p class="empty-title">{title}</p>
      {children}
    </div>
  );
}

/** Shows data that may be missing, or out of date after a failed refresh. */
export function WhenLoaded<Value>({
  data: { value, failure },
  children,
}: {
  readonly data: Fetched<Value>;
  readonly children: (value: Value) => ComponentChildren;
}) {
  if (value === undefined && failure === undefined) return <Loading />;
  return (
    <>
      {failure && (
        <FailureNotice failure={failure} level="warning">
          {value !== undefined && 'The data below is out of date.'}
        </FailureNotice>
      )}
      {value !== undefined && <div class={failure && 'stale'}>{children(value)}</div>}
    </>
  );
}

export interface Column {
  readonly title: string;
  readonly class?: string | undefined;
}

/** The wrapper takes the focus, so that a wide table can be scrolled with the keyboard. */
export function Table({
  label,
  columns,
  rows,
  keys,
}: {
  readonly label: string;
  readonly columns: readonly Column[];
  readonly rows: readonly (readonly ComponentChildren[])[];
  /** For rows that move, so that the focus moves with them. */
  readonly keys?: readonly number[];
}) {
  return (
    <div class="table" tabIndex={0} role="region" aria-label={label}>
      <table>
        <thead>
          <tr>
            {columns.map((column) => (
              <th key={column.title} scope="col" class={column.class}>
                {column.title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={keys?.[index]}>
              {row.map((cell, at) => (
                <td
                  class={columns[at]?.class}
                  data-label={columns[at]?.title}
                  data-empty={(cell ?? undefined) === undefined ? '' : undefined}
                >
                  {cell ?? <span class="muted">–</span>}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

interface ChoiceProps<Value extends string> {
  readonly label: string;
  readonly value: Value;
  readonly options: readonly (readonly [value: Value, text: string])[];
  readonly onChange: (value: Value) => void;
}

export function Segments<Value extends string>({ label, value, options, onChange }: ChoiceProps<Value>) {
  return (
    <div class="segments" role="group" aria-label={label}>
      {options.map(([option, text]) => (
        <button key={option} type="button" aria-pressed={option === value} onClick={() => onChange(option)}>
          {text}
        </button>
      ))}
    </div>
  );
}

export function Select<Value extends string>({ label, value, options, onChange }: ChoiceProps<Value>) {
  return (
    <label class="inline-field">
      <span>{label}</span>
      <select
        value={value}
        disabled={options.length === 0}
        onChange={(event) => onChange(event.currentTarget.value as Value)}
      >
        {options.map(([option, text]) => (
          <option key={option} value={option}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}

export function Search({ label, value, onChange }: Omit<ChoiceProps<string>, 'options'>) {
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      value={value}
      onInput={(event) => onChange(event.currentTarget.value)}
    />
  );
}

export function Facts({
  items,
}: {
  readonly items: readonly (readonly [term: string, value: ComponentChildren, note?: ComponentChildren])[];
}) {
  return (
    <dl class="facts">
      {items.map(([term, value, note]) => (
        <div key={term}>
          <dt>{term}</dt>
          <dd class="fact-value">{value}</dd>
          {note !== undefined && <dd class="muted">{note}</dd>}
        </div>
      ))}
    </dl>
  );
}
