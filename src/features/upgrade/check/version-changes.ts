// What the table of major versions means for one upgrade. Pure.
import type { ClusterView } from '../../../core/model/cluster.ts';
import { MAJOR_VERSIONS, unknownVersionProblem, versionFacts } from '../../../core/basics/major-versions.ts';
import { integerFromText } from '../../../core/settings/quantity.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { UpgradeRequest } from '../protocol.ts';

const LOCKS = 'max_locks_per_transaction';

export function unknownTarget({ to, allow_unknown_version: isAllowed }: UpgradeRequest): Problem | undefined {
  const problem = isAllowed === true ? undefined : unknownVersionProblem(to);
  return problem && { ...problem, hint: 'update Kornak, or accept the risk with --allow-unknown-version' };
}

export function versionWarnings(view: ClusterView, from: number, to: number): readonly string[] {
  const unknown = unknownVersionProblem(to);
  return [
    ...(unknown === undefined ? [] : [`${unknown.message}. Make sure that your backup program supports it.`]),
    ...lockWarnings(view, from, to),
    ...MAJOR_VERSIONS.filter(({ major }) => major > from && major <= to).flatMap(({ major, changes }) =>
      changes === undefined ? [] : [`PostgreSQL ${major} ${changes.join(', and ')}. See its release notes.`],
    ),
  ];
}

/** Without a value in /config, the agent uses each version's own default. */
function lockWarnings({ config }: ClusterView, from: number, to: number): readonly string[] {
  const factor = versionFacts(to).locks / versionFacts(from).locks;
  const given = Object.entries(config.value?.parameters ?? {}).find(([name]) => name.toLowerCase() === LOCKS);
  const locks = integerFromText(given?.[1]);
  if (factor === 1 || locks === undefined) return [];
  return [
    `${LOCKS} = ${locks} gives room for fewer locks in PostgreSQL ${to}. Unless you have raised it for this reason, ` +
      `first run "kornakctl edit-config -p ${LOCKS}=${locks * factor}", or change it in the cluster file if it is set there. The upgrade applies it without another restart.`,
  ];
}
