// The versions that a node installs in a window. The first node's versions come from etcd, so they only choose among what this node's
// apt offers for its installed packages. It does no I/O.
import type { NodeReport } from '../../features/health/facts/window.ts';
import { type Machine, seriesOf } from '../update/machine.ts';
import { compareVersions, type PackageState, type Program, withPhased } from '../update/packages.ts';
import type { FixedVersions } from './round.ts';

const NAMED_MAX = 8;
const NOTABLE = /^(linux-image-|libc6$|libssl|openssh-server$)/;

/** Offers the phased versions of the cluster's programs that the first node has, even if apt would keep them back on this one. */
export function followPhased(
  machine: Machine,
  programs: readonly Program[],
  fixed: FixedVersions['packages'] = {},
): Machine {
  const packages = new Map(machine.packages);
  const upgrades = new Map(machine.upgrades);
  for (const program of programs.filter((each) => !each.packages.some((name) => packages.get(name)?.isHeld)))
    for (const name of program.packages) {
      const state = packages.get(name);
      const wanted = fixed[name] ?? '';
      if (state?.phased?.includes(wanted) !== true || compareVersions(wanted, state.installed) <= 0) continue;
      packages.set(name, withPhased(state, [wanted]));
      upgrades.set(name, wanted);
    }
  return { ...machine, packages, upgrades };
}

/** Leaves each package at most one version to go to: the newest that is not above the first node's. */
export function limitVersions(machine: Machine, fixed: FixedVersions['packages'] = {}): Machine {
  const limits = new Map(Object.entries(fixed));
  const upgrades = new Map<string, string>();
  const packages = new Map<string, PackageState>();
  for (const [name, state] of machine.packages) {
    const { installed, available, isConfigured } = state;
    const isAllowed = (version: string): boolean =>
      compareVersions(version, installed) > 0 &&
      compareVersions(version, limits.get(name) ?? version) <= 0 &&
      (!/^etcd(-|$)/.test(name) || seriesOf(version, 2) === seriesOf(installed, 2));
    const newest = machine.upgrades.has(name) ? available.filter(isAllowed).toSorted(compareVersions).slice(-1) : [];
    packages.set(name, { ...state, available: newest });
    if (newest.length > 0 || (!isConfigured && machine.upgrades.has(name))) upgrades.set(name, newest[0] ?? installed);
  }
  return { ...machine, packages, upgrades };
}

/** Says which of the cluster's programs would stay behind the first node's, and why. A hold is the operator's choice. */
export function missingVersion(
  offered: Machine,
  programs: readonly Program[],
  fixed: FixedVersions['packages'] = {},
): string | undefined {
  const { packages, upgrades } = limitVersions(offered, fixed);
  // A rebuild for one architecture has a suffix of its own.
  const sourceOf = (version: string): string => version.replace(/\+b\d+$/, '');
  const free = programs.filter((program) => !program.packages.some((name) => packages.get(name)?.isHeld));
  for (const name of free.flatMap((program) => program.packages)) {
    const wanted = fixed[name];
    const reached = upgrades.get(name) ?? packages.get(name)?.installed;
    if (wanted !== undefined && reached !== undefined && compareVersions(reached, sourceOf(wanted)) < 0)
      return `cannot install ${name} ${wanted}, which the first node has: ${whyUnavailable(name, wanted, offered)}`;
  }
  return undefined;
}

function whyUnavailable(name: string, version: string, { packages, upgrades, aptError }: Machine): string {
  if (aptError !== undefined) return aptError;
  if (packages.get(name)?.available.includes(version) !== true) return 'apt does not offer that version';
  return upgrades.has(name)
    ? 'the window does not change its minor version'
    : `apt keeps it back ("apt-get --simulate install ${name}=${version}" shows why)`;
}

/**
 * The limits for the other nodes. `installs` are NAME=VERSION. A hold, or a node that `isBehind` for lack of a mirror or of space, keeps
 * back only the cluster's programs.
 */
export function versionsAfter(
  { packages }: Machine,
  installs: readonly string[],
  programs: readonly Program[],
  isBehind: boolean,
): FixedVersions['packages'] {
  const shared = new Set(programs.flatMap((program) => program.packages));
  const limiting = [...packages].filter(([name, { isHeld }]) => shared.has(name) || !(isHeld || isBehind));
  return Object.fromEntries([
    ...limiting.map(([name, { installed }]) => [name, installed] as const),
    ...installs.map((each) => each.split('=') as [string, string]),
  ]);
}

export function namedPackages(
  installs: readonly string[],
  programs: readonly Program[],
): Pick<NodeReport, 'packages' | 'packageCount'> {
  const rankOf = (install: string): number => {
    const name = install.replace(/=.*/, '');
    return programs.some(({ packages }) => packages[0] === name) ? 0 : NOTABLE.test(name) ? 1 : 2;
  };
  const first = installs.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, NAMED_MAX);
  return { packages: first.map((each) => each.replace('=', ' ')), packageCount: installs.length };
}
