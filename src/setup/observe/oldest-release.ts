// The oldest Kornak that this one runs beside. Setup refuses a host that runs an older one, and replaces the package of a stopped one.
import { isAtLeast } from '../../core/basics/version-order.ts';
import { PREFLIGHT_ERRORS } from '../../errors/features/preflight.ts';
import { Refusal } from '../../system/refusal.ts';
import { KORNAK_PACKAGE } from '../render/host-setup.ts';
import { UNITS } from '../render/layout.ts';
import { isRunning, type LeavingHost, packageVersion } from './facts.ts';
import { upstreamVersion } from './versions.ts';

export const OLDEST_RELEASE = '0.13.0';

export function isTooOld(version: string | undefined): boolean {
  return version !== undefined && !isAtLeast(upstreamVersion(version), OLDEST_RELEASE);
}

export function hasTooOldKornak({ facts }: LeavingHost): boolean {
  return isTooOld(packageVersion(facts, KORNAK_PACKAGE));
}

/** For work that may start a host's agent as it is. Throws Refusal. */
export function checkInstalledReleases(hosts: readonly LeavingHost[]): void {
  const found = hosts
    .filter(hasTooOldKornak)
    .map(({ name, facts }) => `${name} (${packageVersion(facts, KORNAK_PACKAGE)})`);
  if (found.length > 0)
    throw new Refusal(PREFLIGHT_ERRORS.releaseTooOld({ hosts: found.join(', '), oldest: OLDEST_RELEASE }));
}

/** For a plan, which replaces a package that is too old before it starts the agent. Throws Refusal. */
export function checkRunningReleases(hosts: readonly LeavingHost[]): void {
  checkInstalledReleases(hosts.filter(({ facts }) => isRunning(facts, UNITS.agent)));
}
