import { decodeDynamicConfig } from './dynamic-config.ts';
import { settingProblemToText } from './setting-problem.ts';

function refusalsOf(document: unknown): readonly string[] {
  const { problems } = decodeDynamicConfig(document);
  // Members tolerate a standby_cluster section without a source, but writing one could promote the cluster by accident.
  return problems
    .filter(({ severity, path }) => severity === 'rejects' || path.join('.') === 'standby_cluster')
    .map(settingProblemToText);
}

/**
 * The errors in `after` that `before` did not have, one line each. Existing errors are allowed, so that a broken document can be fixed
 * step by step.
 */
export function newRefusals(before: unknown, after: unknown): readonly string[] {
  const known = refusalsOf(before ?? {});
  return refusalsOf(after).filter((line) => !known.includes(line));
}
