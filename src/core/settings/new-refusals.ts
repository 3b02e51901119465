import { decodeDynamicConfig } from './dynamic-config.ts';
import { settingProblemToText } from './setting-problem.ts';

/** Finds errors in the settings that the core does not read. */
export type RefuseConfig = (document: unknown) => readonly string[];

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
export function newRefusals(before: unknown, after: unknown, others: RefuseConfig = () => []): readonly string[] {
  const known = [...refusalsOf(before ?? {}), ...others(before ?? {})];
  return [...refusalsOf(after), ...others(after)].filter((line) => !known.includes(line));
}
