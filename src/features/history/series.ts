// Arithmetic on numbers by name.
import type { Series } from './model.ts';

export function sum(values: readonly number[]): number {
  return values.reduce((a, b) => a + b, 0);
}

export function total(series: Series = {}): number {
  return sum(Object.values(series));
}

export function added(all: readonly (Series | undefined)[]): Series {
  if (all.length === 1) return all[0] ?? {};
  const sums = new Map<string, number>();
  for (const series of all)
    for (const [name, value] of Object.entries(series ?? {})) sums.set(name, (sums.get(name) ?? 0) + value);
  return Object.fromEntries(sums);
}

export function divided(series: Series, divisor: number): Series {
  return Object.fromEntries(Object.entries(series).map(([name, value]) => [name, rounded(value / divisor)]));
}

export function largestFirst(series: Series = {}): readonly string[] {
  return top(Object.entries(series), ([, value]) => value).map(([name]) => name);
}

export function top<T>(items: Iterable<T>, weight: (item: T) => number, count = Infinity): T[] {
  const all = [...items];
  const weights = new Float64Array(all.length).map((_, index) => weight(all[index] as T));
  // Sorting plain numbers is much faster, and leaves few items to compare.
  const least = weights.toSorted().at(-count) ?? -Infinity;
  return [...weights.keys()]
    .filter((index) => (weights[index] ?? 0) >= least)
    .toSorted((a, b) => (weights[b] ?? 0) - (weights[a] ?? 0))
    .slice(0, count)
    .map((index) => all[index] as T);
}

export function rounded(value: number): number {
  return Math.round(value * 1_000) / 1_000;
}

export function grouped<T, Key>(items: Iterable<T>, keyOf: (item: T) => Key): Map<Key, [T, ...T[]]> {
  const groups = new Map<Key, [T, ...T[]]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return groups;
}

export function lowerMedian(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor((values.length - 1) / 2)] ?? 0;
}
