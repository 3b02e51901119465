// How Kornak's work grows with the size of what it manages. Each topic has a file, and a line in `PARTS`.
import { MONITORING_PARTS } from './monitoring.ts';
import { BACKUP_GROWTH_PARTS } from './backups.ts';
import { RESTORE_REPLAY_PARTS } from './restore-replay.ts';
import { RESTORE_TABLE_PARTS } from './restore-table.ts';
import { ROLE_CHANGE_PARTS } from './role-changes.ts';
import type { GrowthParts, Trial } from './trial.ts';
import { UPGRADE_PARTS } from './upgrade.ts';

const PARTS: GrowthParts = {
  ...ROLE_CHANGE_PARTS,
  ...MONITORING_PARTS,
  ...BACKUP_GROWTH_PARTS,
  ...UPGRADE_PARTS,
  ...RESTORE_REPLAY_PARTS,
  ...RESTORE_TABLE_PARTS,
};

export const GROWTH_PARTS = Object.keys(PARTS);

interface GrowthOrder extends Omit<Trial, 'part' | 'size'> {
  /** Parts to run; empty: all. */
  readonly only: readonly string[];
  readonly sizes: readonly number[] | undefined;
}

export async function measureGrowth({ only, sizes, ...order }: GrowthOrder): Promise<void> {
  const chosen = Object.entries(PARTS).filter(([part]) => only.length === 0 || only.includes(part));
  if (sizes !== undefined && new Set(chosen.map(([, { unit }]) => unit)).size > 1) {
    const units = chosen.map(([part, { unit }]) => `${part} (${unit})`).join(', ');
    throw new Error(`--sizes needs parts with the same unit. Choose with --fault from: ${units}`);
  }
  for (const [part, { unit, sizes: defaults, measure }] of chosen)
    for (const size of sizes ?? defaults) {
      order.say(`${part}: ${size} ${unit}`);
      await measure({ ...order, part, size });
    }
}
