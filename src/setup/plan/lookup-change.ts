// Decides when the poolers move to the current lookup function, and when the old one is dropped. Pure.
import { AUTH_QUERY } from '../../features/routing/pgbouncer/auth-sql.ts';
import { hostsWith } from '../cluster-file/cluster-spec.ts';
import { type Observation, ownSystemId } from '../observe/facts.ts';
import type { Blueprint } from '../render/blueprint.ts';
import { installedAuthQuery } from '../render/installed-pool.ts';
import type { Plan, Stage } from './step.ts';

interface Input {
  readonly observation: Observation;
  readonly keepsOldLookup?: boolean | undefined;
  readonly base: Pick<Blueprint, 'spec' | 'installedPool' | 'authQuery'>;
}

/** A cluster's first poolers start with the current query, because the plan that installs them also creates its function. */
export function withFirstLookup<T extends Input>(input: T): T {
  return input.base.installedPool === undefined && canUseCurrent(input) ? withCurrentQuery(input) : input;
}

/** Every database gets the function before a pooler gets its query, and loses the old one after the last pooler has changed. */
export function withLookupChange<T extends Input>(input: T, plan: (input: T) => Plan): Plan {
  const { base, observation } = input;
  const { hosts, cluster } = observation;
  if (base.installedPool === undefined || !canUseCurrent(input)) return plan(withFirstLookup(input));
  const host = hosts.find(({ roles, facts }) => roles.includes('database') && ownSystemId(facts) !== undefined);
  if (cluster?.catalog === undefined || host === undefined) return plan(input);

  const stage = (title: string, kind: 'poolerAccess' | 'dropOldLookup'): Stage => ({
    title,
    isParallel: false,
    steps: [{ kind, host }],
  });
  const createsFirst = installedAuthQuery(base) !== AUTH_QUERY;
  // An adopted cluster may have poolers that setup does not know.
  const dropsOld =
    cluster.catalog.hasOldLookup === true && base.spec.adopt === undefined && input.keepsOldLookup !== true;
  const catalog = { ...cluster.catalog, ...(createsFirst && { hasPoolerAccess: true }) };
  const rest = plan({ ...withCurrentQuery(input), observation: { ...observation, cluster: { ...cluster, catalog } } });
  const stages = [
    ...(createsFirst ? [stage("Add PgBouncer's new lookup function", 'poolerAccess')] : []),
    ...rest.stages,
    ...(dropsOld ? [stage("Remove PgBouncer's old lookup function", 'dropOldLookup')] : []),
  ];
  return { ...rest, stages };
}

function withCurrentQuery<T extends Input>(input: T): T {
  return { ...input, base: { ...input.base, authQuery: AUTH_QUERY } };
}

/** A cluster without our proxies can only have the user's own. */
function canUseCurrent({ base }: Input): boolean {
  return hostsWith('proxy', base.spec.hosts).length > 0;
}
