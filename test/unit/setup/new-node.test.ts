// What a new node needs besides its packages and files.
import { expect, test } from 'vitest';
import type { Observation } from '../../../src/setup/observe/facts.ts';
import { makePlan } from '../../../src/setup/plan/make-plan.ts';
import { blueprintOf, planFor, running, specOf, titlesOf } from './fixtures.ts';

const [THREE, FOUR] = [specOf([1, 2, 3]), specOf([1, 2, 3, 4])];

function withTablespace({ cluster, ...rest }: Observation): Observation {
  const catalog = cluster?.catalog && { ...cluster.catalog, tablespaces: ['/mnt/big/shop'] };
  return { ...rest, cluster: cluster && { ...cluster, catalog } };
}

test("only a node without data has its tablespace's directory checked, before its agent starts", () => {
  const titles = titlesOf(planFor(FOUR, withTablespace(running(THREE, FOUR))), /mnt\/big|n4: .*start kornak\.service/);
  expect(titles).toEqual([expect.stringMatching(/^n4: check .* \/mnt\/big\/shop/), expect.stringContaining('start')]);
  expect(titlesOf(planFor(THREE, withTablespace(running(THREE))), /mnt\/big/)).toEqual([]);
});

test('a new node gets tzdata-legacy only where apt offers it', () => {
  const installs = (offered: Record<string, string>) => {
    const versions = new Map(FOUR.hosts.map(({ name }) => [name, new Map(Object.entries(offered))]));
    const base = { ...blueprintOf(FOUR), versions };
    return titlesOf(makePlan({ observation: running(THREE, FOUR), base, packageFile: '/ops/kornak.deb' }), /tzdata/);
  };
  expect(installs({ 'tzdata-legacy': '2025b' })).toEqual([expect.stringMatching(/^n4: install .*tzdata-legacy/)]);
  expect(installs({})).toEqual([]);
});
