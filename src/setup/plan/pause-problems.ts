// Checks the cluster file's `pause_tolerance` against the running cluster, whose lease the file does not state.
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { memberPauseProblem } from '../../core/settings/pause-tolerance.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import type { Problem } from '../../errors/problem.ts';
import type { ClusterSpec } from '../cluster-file/cluster-spec.ts';

export function pauseProblems(path: string, spec: ClusterSpec, running: JsonRecord | undefined): readonly Problem[] {
  const { pauseToleranceMs, watchdog } = spec;
  if (running === undefined || pauseToleranceMs === undefined) return [];
  const reason = memberPauseProblem({ ...decodeDynamicConfig(running).config, pauseToleranceMs }, { watchdog });
  if (reason === undefined) return [];
  const detail = `\n  pause_tolerance: ${reason}; "kornakctl edit-config" changes the lease`;
  return [SETUP_ERRORS.invalidClusterFile({ path, detail })];
}
