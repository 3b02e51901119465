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

/** The queries of a generated dashboard, with Grafana's variables filled in. */
export function queriesOf(dashboard: string, scope: string): readonly string[] {
  const { panels } = JSON.parse(dashboard) as { panels: { targets: { expr: string }[] }[] };
  return panels.flatMap(({ targets }) =>
    targets.map(({ expr }) => expr.replaceAll('$scope', scope).replaceAll(/\$__(rate_interval|range)/g, '2m')),
  );
}
