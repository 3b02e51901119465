// What a new node needs besides its packages and files.
import { expect, test } from 'vitest';
import type { HostProbe, Observation } from '../../../src/setup/observe/facts.ts';
import { withoutStaleOffers } from '../../../src/setup/plan/install-steps.ts';
import { makePlan } from '../../../src/setup/plan/make-plan.ts';
import { blueprintOf, planFor, running, specOf, titlesOf, withFacts } from './fixtures.ts';

const THREE = specOf([1, 2, 3]);
const FOUR = specOf([1, 2, 3, 4]);

function withTablespace({ cluster, ...rest }: Observation): Observation {
  const catalog = cluster?.catalog && { ...cluster.catalog, tablespaces: ['/mnt/big/shop'] };
  return { ...rest, cluster: cluster && { ...cluster, catalog } };
}

test("only a node without data has its tablespace's directory checked, before its agent starts", () => {
  const titles = titlesOf(planFor(FOUR, withTablespace(running(THREE, FOUR))), /mnt\/big|n4: .*start kornak\.service/);
  expect(titles).toEqual([expect.stringMatching(/^n4: check .* \/mnt\/big\/shop/), expect.stringContaining('start')]);
  expect(titlesOf(planFor(THREE, withTablespace(running(THREE))), /mnt\/big/)).toEqual([]);
});

test.each([
  ['13', { 'tzdata-legacy': '2025b' }, ['n1', 'n2', 'n3', 'n4']],
  ['13', {}, []],
  ['12', { 'tzdata-legacy': '2025b' }, []],
])('on Debian %s with the offer %o, these nodes get tzdata-legacy: %o', (version, offered, names) => {
  const versions = new Map(FOUR.hosts.map(({ name }) => [name, new Map(Object.entries(offered))]));
  const os = { id: 'debian', version, name: 'Debian' };
  const observation = FOUR.hosts.reduce((seen, { name }) => withFacts(seen, name, { os }), running(THREE, FOUR));
  const plan = makePlan({ observation, base: { ...blueprintOf(FOUR), versions }, packageFile: '/ops/kornak.deb' });
  expect(titlesOf(plan, /install .*tzdata-legacy/).map((title) => title.slice(0, 2))).toEqual(names);
});

test('tzdata-legacy alone is not installed from a repository that does not answer', () => {
  const candidates = new Map([['tzdata-legacy', '2025b']]);
  const probe: HostProbe = { clockOffsetMs: [0, 0], blocked: [], candidates };
  expect(withoutStaleOffers(probe, false).candidates).toBe(candidates);
  expect(withoutStaleOffers({ ...probe, listsError: 'Failed to fetch' }, false).candidates).toBeUndefined();
});
