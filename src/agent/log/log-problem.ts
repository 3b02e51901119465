import { type Finding, formatFinding } from '../../config/finding.ts';
import { type Problem, problemFields } from '../../errors/problem.ts';
import type { Log, LogLevel } from '../../ports/log.ts';

export function logProblem(log: Log, level: LogLevel, problem: Problem): void {
  log.log(level, problem.message, problemFields(problem));
}

export function logFinding(log: Log, found: Finding): void {
  log.log(found.severity === 'error' ? 'ERROR' : isAdvice(found) ? 'INFO' : 'WARNING', formatFinding(found));
}

/** Whether a finding leaves the member neither degraded nor insecure. --validate-config still prints it as a warning. */
function isAdvice({ kind, path, isTolerated }: Finding): boolean {
  if (isTolerated === true) return false;
  // A misplaced synchronous_mode or failsafe_mode stays a warning: the user relies on protection that is off.
  if (kind === 'clusterWideSetting') return path.startsWith('postgresql.parameters.');
  if (kind === 'ignoredSetting') return path === 'bootstrap.users';
  // A doubtful name keeps the member from becoming a synchronous standby.
  if (kind === 'doubtfulSetting') return path !== 'name';
  // With these defaults the member can lose its state, or ignore the configuration of an existing cluster.
  if (kind === 'defaultUsed') return path !== 'kornak.state_dir' && path !== 'postgresql.config_dir';
  return kind === 'unusableConnectAddress' || kind === 'cannotBootstrap';
}
