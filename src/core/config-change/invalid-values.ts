// Decides which values of a dynamic configuration must not be written. Members still tolerate them once they are stored.
import { decodeDynamicConfig } from '../settings/dynamic-config.ts';
import { isFixedParameter } from '../settings/controlled-parameters.ts';
import { serverParameters } from '../settings/server-parameters.ts';
import { requirementOf, type SettingProblem, settingProblemToText } from '../settings/setting-problem.ts';

/**
 * all: every value that the members would replace or ignore. unsafe: only where that would weaken a protection. The REST API uses the
 * latter, because Patroni's clients expect it to store the others.
 */
export type Strictness = 'all' | 'unsafe';

/** Without these settings, a failover can lose more commits, or happen although it was ruled out. */
const PROTECTIONS =
  /^(synchronous_\w+|maximum_lag_on_failover|check_timeline|failsafe_mode|pause|postgresql|kornak|kornak\.(require_standby|last_leader_wait))$/;

/** Whether the members would reject the document, or run it with less protection than its author meant. */
export function isUnsafe({ severity, path }: SettingProblem): boolean {
  return severity === 'rejects' || (severity === 'warning' && PROTECTIONS.test(path.join('.')));
}

/** One line for each value. */
export function invalidValues(document: unknown, strictness: Strictness): readonly string[] {
  const { config, problems } = decodeDynamicConfig(document);
  const fixed = { listenAddresses: '', port: 0, clusterName: '', majorVersion: 0 };
  const ofParameters = serverParameters({}, config, fixed).problems.filter(
    ({ path }) => !isFixedParameter(path.at(-1) ?? ''),
  );
  const isRefused = (problem: SettingProblem): boolean =>
    // Members tolerate a standby_cluster section without a source, but writing one could promote the cluster by accident.
    strictness === 'all'
      ? problem.severity !== 'advice'
      : isUnsafe(problem) || problem.path.join('.') === 'standby_cluster';
  return [...problems, ...ofParameters]
    .filter(isRefused)
    .map((problem) => settingProblemToText({ ...problem, reason: requirementOf(problem) }));
}
