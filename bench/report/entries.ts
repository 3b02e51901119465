// Groups journal entries into report rows. A row uses only the latest batch of runs with the same version and command.
import type { Entry } from '../journal.ts';
import { isRecord } from '../../src/core/basics/json-record.ts';

/** After a gap this long, the same command starts a new batch. */
const SITTING_MS = 3 * 3_600_000;

export function numberOf(entry: Entry, field: string): number | undefined {
  const value = entry[field];
  return typeof value === 'number' ? value : undefined;
}

export function numbersOf(entries: readonly Entry[], field: string): readonly number[] {
  return entries.map((entry) => numberOf(entry, field)).filter((value) => value !== undefined);
}

export function recordIn(entry: Entry, field: string): Readonly<Record<string, unknown>> {
  const value = entry[field];
  return isRecord(value) ? value : {};
}

/** Groups by the values of these fields, in order of first appearance. */
export function grouped(entries: readonly Entry[], fields: readonly string[]): readonly (readonly Entry[])[] {
  const groups = new Map<string, Entry[]>();
  for (const entry of entries) {
    const key = JSON.stringify(fields.map((field) => entry[field]));
    const group = groups.get(key) ?? [];
    groups.set(key, group);
    group.push(entry);
  }
  return [...groups.values()].map(newest);
}

function newest(entries: readonly Entry[]): readonly Entry[] {
  const last = entries.at(-1);
  return entries.filter(
    ({ version, command, at }) =>
      version === last?.version && command === last.command && Date.parse(last.at) - Date.parse(at) < SITTING_MS,
  );
}

/** Describes the command, date, version and machine load of a measurement. */
export function sourceText(entries: readonly Entry[]): string {
  const commands = [...new Set(entries.map(({ command }) => command))];
  const days = [...new Set(entries.map(({ at }) => at.slice(0, 10)))].join(', ');
  const versions = [...new Set(entries.map(({ version }) => version))].join(', ');
  const loads = entries.map(({ load }) => load);
  const load = `${Math.min(...loads).toFixed(1)}–${Math.max(...loads).toFixed(1)}`;
  return `${commands.map((each) => `\`${each}\``).join(', ')}; ${days}; ${versions}; load of the machine ${load}`;
}
