import { join } from 'node:path';
import { test } from 'vitest';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { LOST_COMMIT } from '../../support/violations.ts';
import { agentAt } from './agents.ts';
import { describeOutcome, runCell } from './cell.ts';
import { type Cell, cellName } from './variations.ts';

const LOGS = join(PACKAGE_ROOT, 'build/results/one-bad-machine');

/** One test for each cell, on a cluster of its own. The mishaps need root. */
export function testCells(cells: readonly Cell[]): void {
  for (const cell of cells)
    test.skipIf(process.getuid?.() !== 0)(cellName(cell), async ({ expect }) => {
      const outcome = await runCell(agentAt(PACKAGE_ROOT), cell, LOGS);
      console.log(`${cellName(cell)}: ${describeOutcome(outcome)}`);
      for (const verdict of outcome) expect(verdict.lost ?? [], LOST_COMMIT).toEqual([]);
      const isException = cell.victim === 'primary' && cell.mishap.refusesOnlyClients === true;
      for (const verdict of isException ? outcome.slice(-1) : outcome) expect(verdict.problem).toBeUndefined();
    });
}
