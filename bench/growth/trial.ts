// What the parts of the growth benchmark have in common.
import { KORNAK } from '../../src/local/cluster/product.ts';
import type { Journal } from '../journal.ts';
import { secondsText } from '../summary.ts';

/** One part at one size. */
export interface Trial {
  readonly part: string;
  readonly size: number;
  readonly runs: number;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

interface GrowthPart {
  /** What the size counts. */
  readonly unit: string;
  /** The default for `--sizes`. */
  readonly sizes: readonly number[];
  readonly measure: (trial: Trial) => Promise<void>;
}

/** By the name that `--fault` selects. */
export type GrowthParts = Readonly<Record<string, GrowthPart>>;

/** Prints the figures of one step, and adds them to the journal. The names of durations end in `Ms`. */
export function record(trial: Trial, step: string, figures: Readonly<Record<string, number>>): void {
  const { part, size, journal, say } = trial;
  journal.add('growth', KORNAK, { part, size, step, ...figures });
  const texts = Object.entries(figures).map(([name, value]) =>
    name.endsWith('Ms') ? `${name.slice(0, -2)} ${secondsText(value)}` : `${name} ${Number(value.toFixed(2))}`,
  );
  say(`${part} ${size}: ${step}: ${texts.join(', ')}`);
}

/** Records how long the work takes. */
export async function timed(trial: Trial, step: string, work: () => Promise<unknown>): Promise<void> {
  const startMs = performance.now();
  await work();
  record(trial, step, { tookMs: performance.now() - startMs });
}
