import { decodeDynamicConfig } from '../settings/dynamic-config.ts';
import type { ClusterView } from '../model/cluster.ts';
import { isMigrating } from '../model/migration.ts';
import { MIGRATE_ERRORS } from '../../errors/features/migrate.ts';
import { refusalDuringSwitch } from '../model/cluster-switch.ts';
import { invalidValues, type Strictness } from './invalid-values.ts';

/** Finds errors in the settings that the core does not read. */
export type RefuseConfig = (document: unknown) => readonly string[];

/** The changes that an unfinished operation forbids. */
export function operationRefusals(view: ClusterView, after: unknown): readonly string[] {
  return [...resumeRefusals(view, after), ...roleRefusals(view, after)];
}

function roleRefusals(view: ClusterView, after: unknown): readonly string[] {
  const problem = refusalDuringSwitch(view, 'change standby_cluster');
  // An invalid document must stay repairable.
  if (problem === undefined || view.config.value === undefined) return [];
  const section = (document: unknown): string => JSON.stringify(decodeDynamicConfig(document).config.standbyCluster);
  const isSame = [view.config.raw, view.config.value.raw].some((before) => section(before) === section(after));
  return isSame ? [] : [`${problem.message}; ${problem.hint}`];
}

/** Only `migrate finish` may end maintenance mode during a migration. */
function resumeRefusals(view: ClusterView, after: unknown): readonly string[] {
  if (!isMigrating(view) || decodeDynamicConfig(after).config.paused) return [];
  const { message, hint } = MIGRATE_ERRORS.inProgress({ action: 'resume' });
  return [`${message}; ${hint}`];
}

/**
 * The errors in `after` that `before` did not have, one line each. Existing errors are allowed, so that a broken document can be fixed
 * step by step.
 */
export function newRefusals(
  before: unknown,
  after: unknown,
  strictness: Strictness,
  others: RefuseConfig = () => [],
): readonly string[] {
  const refusalsOf = (document: unknown): readonly string[] => [
    ...invalidValues(document, strictness),
    ...others(document),
  ];
  const known = new Set(refusalsOf(before ?? {}));
  return refusalsOf(after).filter((line) => !known.has(line));
}
