import { describe, expect, test } from 'vitest';
import { ANY_AUTH_QUERY, AUTH_QUERY } from '../../../src/features/routing/pgbouncer/auth-sql.ts';
import { OLD_AUTH_QUERY } from '../../../src/features/routing/pgbouncer/old-lookup/sql.ts';
import type { Observation } from '../../../src/setup/observe/facts.ts';
import { makePlan } from '../../../src/setup/plan/make-plan.ts';
import { stepsOf } from '../../../src/setup/plan/step.ts';
import { hostSetup } from '../../../src/setup/render/host-setup.ts';
import { PATHS } from '../../../src/setup/render/layout.ts';
import { blueprintOf, running, specOf } from './fixtures.ts';

const SPEC = specOf([1, 2, 3]);

/** The steps that concern the lookup, for a cluster that has the old function and whose poolers run `query`. */
function stepsFor(query: string, change = (seen: Observation) => seen, keepsOldLookup = false): readonly string[] {
  const blueprint = { ...blueprintOf(SPEC), authQuery: query };
  const { cluster, ...seen } = running(SPEC, SPEC, undefined, blueprint);
  const catalog = cluster?.catalog && { ...cluster.catalog, hasPoolerAccess: query === AUTH_QUERY, hasOldLookup: true };
  const observation = change({ ...seen, cluster: cluster && { ...cluster, catalog } });
  const installedPool = observation.hosts[0]?.facts.files.get(PATHS.pgbouncer)?.content;
  const base = { ...blueprintOf(SPEC), authQuery: undefined, installedPool };
  return stepsOf(makePlan({ observation, base, packageFile: undefined, keepsOldLookup }).stages).flatMap((step) => {
    if (step.kind === 'poolerAccess' || step.kind === 'dropOldLookup') return step.kind;
    return step.kind === 'reload' && step.unit.includes('pgbouncer') ? `reload ${step.host.name}` : [];
  });
}

describe("PgBouncer's old lookup function", () => {
  test.each([OLD_AUTH_QUERY, ANY_AUTH_QUERY])(
    'goes after the new one exists and every pooler has its query',
    (query) => {
      expect(stepsFor(query)).toEqual(['poolerAccess', 'reload n1', 'reload n2', 'reload n3', 'dropOldLookup']);
    },
  );

  test('goes in a later run if that was interrupted', () => {
    expect(stepsFor(AUTH_QUERY)).toEqual(['dropOldLookup']);
  });

  test('does not hold up the replacement of secrets', () => {
    expect(stepsFor(AUTH_QUERY, undefined, true)).toEqual([]);
  });

  test('stays in use while the primary does not answer', () => {
    const silent = ({ cluster, ...seen }: Observation) => ({
      ...seen,
      cluster: cluster && { ...cluster, catalog: undefined },
    });
    expect(stepsFor(OLD_AUTH_QUERY, silent)).toEqual(['poolerAccess']);
  });

  test('still serves files that are rendered without a look at the cluster', () => {
    const files = SPEC.hosts.flatMap((host) => hostSetup(host, { ...blueprintOf(SPEC), authQuery: undefined }).files);
    expect(files.find(({ path }) => path === PATHS.pgbouncer)?.content).toContain(ANY_AUTH_QUERY);
  });
});
