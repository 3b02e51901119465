import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { findProgram } from '../../src/local/process/launch.ts';

export const HAS_PROMETHEUS = ['prometheus', 'promtool'].every((name) => findProgram(name) !== undefined);

/** Removed when the current test ends. */
export function scratchDirectory(): string {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-monitoring-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}
