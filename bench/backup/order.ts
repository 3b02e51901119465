import type { Journal } from '../journal.ts';

export interface BackupOrder {
  /** Database sizes in MB, ascending. */
  readonly sizes: readonly number[];
  readonly runs: number;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}
