import type { Journal } from '../journal.ts';

export interface CostOrder {
  readonly seconds: number;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}
