import type { FaultKind } from '../fault/kinds.ts';
import type { Options } from '../options.ts';

/** Makes the given faults dominate the run, and all faults more frequent. */
export function withFaults(options: Options, weights: Partial<Readonly<Record<FaultKind, number>>>): Options {
  const faults = new Map(options.faults);
  for (const [kind, weight] of faults) faults.set(kind, weight / 4);
  for (const kind of faults.keys()) {
    const weight = weights[kind];
    if (weight !== undefined) faults.set(kind, weight);
  }
  return { ...options, faults, faultEveryMs: Math.min(options.faultEveryMs, 12_000) };
}
