// The version that each package goes to in an update. It does no I/O.
import type { PackageFile } from '../observe/read-package.ts';
import { KORNAK_PACKAGE } from '../render/host-setup.ts';
import type { UpdateHost, UpdateInput } from './input.ts';
import { commonVersion, compareVersions, type PackageState, type Program } from './packages.ts';

interface ChosenVersions {
  /** The version of each package of the cluster's programs. */
  readonly targets: ReadonlyMap<string, string>;
  /** One line for each of them that changes. */
  readonly versions: readonly string[];
  readonly notes: readonly string[];
}

export function chooseVersions({ hosts, programs, files }: UpdateInput): ChosenVersions {
  const targets = new Map<string, string>();
  const versions = new Array<string>();
  const notes = new Array<string>();
  for (const { name: program, packages } of programs) {
    // A program's packages depend on each other's versions.
    const holder = hosts.find(({ software }) => packages.some((name) => software.packages.get(name)?.isHeld));
    if (holder !== undefined) {
      notes.push(`${program} is not updated on any host, because apt holds it back on ${holder.name}.`);
      continue;
    }
    for (const name of packages.filter((each) => hosts.some(({ software }) => software.packages.has(each)))) {
      const states = statesOf(name, hosts, files);
      const target = commonVersion(name, states);
      const old = [...new Set([...states.values()].map(({ installed }) => installed))].filter((it) => it !== target);
      const newer = [...states.values()]
        .flatMap(({ available }) => available)
        .find((it) => compareVersions(it, target) > 0);
      targets.set(name, target);
      if (old.length > 0) versions.push(`${name}: ${old.join(', ')} -> ${target}`);
      if (newer !== undefined) notes.push(`${name} ${newer} is left out, because not every host can install it.`);
    }
  }
  return { targets, versions, notes };
}

/** The packages that are not the cluster's programs. Each host gets what its own apt offers. */
export function otherUpgrades(
  { machine }: UpdateHost,
  programs: readonly Program[],
): readonly (readonly [string, string])[] {
  return [...(machine?.upgrades ?? [])].filter(([name]) => !programs.some(({ packages }) => packages.includes(name)));
}

export function otherVersions({ hosts, programs }: UpdateInput): readonly string[] {
  const lines = hosts.flatMap((host) =>
    otherUpgrades(host, programs).map(
      ([name, to]) => `${name}: ${host.machine?.packages.get(name)?.installed} -> ${to}`,
    ),
  );
  return [...new Set(lines)].toSorted();
}

function statesOf(
  name: string,
  hosts: readonly UpdateHost[],
  files: readonly PackageFile[],
): ReadonlyMap<string, PackageState> {
  const states = hosts.flatMap((host) => {
    const state = host.software.packages.get(name);
    if (state === undefined) return [];
    const own = filesFor(name, host, files).map(({ version }) => version);
    return [[host.name, own.length > 0 ? { ...state, available: own } : state] as const];
  });
  return new Map(states);
}

export function filesFor(name: string, { facts }: UpdateHost, files: readonly PackageFile[]): readonly PackageFile[] {
  return files.filter(({ architecture }) => name === KORNAK_PACKAGE && architecture === facts.architecture);
}
