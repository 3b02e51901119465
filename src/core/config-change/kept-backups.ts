// Backups that are kept beyond the ordinary retention. An agent that does not know their marks would delete them as the leader.
import { BACKUP_ERRORS } from '../../errors/features/backup.ts';
import type { Problem } from '../../errors/problem.ts';
import type { ClusterView } from '../model/cluster.ts';
import { isRecord } from '../basics/json-record.ts';

export const KEEPS_BACKUPS_CAPABILITY = 'keeps-backups';
export const PERIOD_KINDS = ['weekly', 'monthly', 'yearly'] as const;
export type PeriodKind = (typeof PERIOD_KINDS)[number];

/** Patroni expires nothing, so its members do not count. */
export function olderAgentProblem(view: Pick<ClusterView, 'members'> | undefined): Problem | undefined {
  const older = (view?.members ?? []).filter(
    ({ data }) => data.kornak?.can.includes(KEEPS_BACKUPS_CAPABILITY) === false,
  );
  return older.length === 0
    ? undefined
    : BACKUP_ERRORS.olderAgent({ members: older.map(({ name }) => name).join(', ') });
}

function below(value: unknown, ...path: readonly string[]): unknown {
  return path.reduce((map, key) => (isRecord(map) ? map[key] : undefined), value);
}

/** The paths of the weekly, monthly and yearly settings that are on, in /config or in a member's file. */
export function periodSettingsIn(document: unknown): readonly string[] {
  return ['kornak.backup', 'kornak.backup.second']
    .flatMap((section) => PERIOD_KINDS.map((kind) => `${section}.retention.${kind}`))
    .filter((path) => Number(below(document, ...path.split('.')) ?? 0) !== 0);
}

/** Refuses a change of /config that turns one of those settings on too early. */
export function keepingRefusals(view: ClusterView, after: unknown): readonly string[] {
  const [problem, before] = [olderAgentProblem(view), periodSettingsIn(view.config.raw)];
  if (problem === undefined || periodSettingsIn(after).every((path) => before.includes(path))) return [];
  return [`${problem.message}; ${problem.hint}`];
}
