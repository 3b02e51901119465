import { describe, expect, it } from 'vitest';
import type { Observation } from '../../../src/setup/observe/facts.ts';
import { checkInstalledReleases, checkRunningReleases } from '../../../src/setup/observe/oldest-release.ts';
import { stepsOf } from '../../../src/setup/plan/step.ts';
import { UNITS } from '../../../src/setup/render/layout.ts';
import { planFor, refusalOf, running, specOf, withFacts } from './fixtures.ts';

const SPEC = specOf([1, 2, 3]);

function withKornak(version: string, { isRunning = true, isConfigured = true } = {}): Observation {
  const seen = running(SPEC);
  const packages = new Map(seen.hosts[1]?.facts.packages);
  const unconfigured = new Map<string, string>();
  packages.delete('kornak');
  (isConfigured ? packages : unconfigured).set('kornak', version);
  const services = new Map(seen.hosts[1]?.facts.services).set(UNITS.agent, { isRunning, isEnabled: true });
  return withFacts(seen, 'n2', { packages, unconfigured, services });
}

describe.each(['0.2.0', '0.9.0-2', '0.12.0'])('a node with Kornak %s', (version) => {
  it('is refused while its agent runs', () => {
    expect(refusalOf(() => checkRunningReleases(withKornak(version).hosts))).toMatchObject({
      code: 'KN0891',
      message: expect.stringContaining(`n2 (${version})`),
    });
  });

  it('is refused by an update, even if its agent is stopped', () => {
    const { hosts } = withKornak(version, { isRunning: false });
    expect(refusalOf(() => checkInstalledReleases(hosts))?.code).toBe('KN0891');
  });

  it.each([true, false])('gets the new package before its stopped agent starts (configured: %s)', (isConfigured) => {
    const seen = withKornak(version, { isRunning: false, isConfigured });
    expect(refusalOf(() => checkRunningReleases(seen.hosts))).toBeUndefined();
    expect(stepsOf(planFor(SPEC, seen).stages)).toMatchObject([
      { host: { name: 'n2' }, kind: 'install', packages: [], packageFile: '/ops/kornak.deb' },
      { host: { name: 'n2' }, kind: 'start', unit: UNITS.agent },
      { host: { name: 'n2' }, kind: 'waitMember' },
    ]);
  });
});

it.each(['0.13.0', '0.13.0-2', '0.100.0', '1.0.0'])('a node with Kornak %s is accepted', (version) => {
  expect(refusalOf(() => checkInstalledReleases(withKornak(version).hosts))).toBeUndefined();
});
