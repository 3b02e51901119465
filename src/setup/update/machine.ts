// What an update of the whole machine installs, restarts and refuses. It does no I/O.
import { linesOf } from '../observe/host-facts.ts';
import { upstreamVersion } from '../observe/versions.ts';
import { VERSIONED_PACKAGE } from '../render/apt-files.ts';
import { UNITS } from '../render/layout.ts';
import { compareVersions, type PackageState, type Program } from './packages.ts';

export interface Machine {
  /** Every installed package. */
  readonly packages: ReadonlyMap<string, PackageState>;
  /** The versions that apt can install without removing a package. Includes installations that were interrupted. */
  readonly upgrades: ReadonlyMap<string, string>;
  readonly loaded: readonly LoadedFile[];
  readonly asksForReboot: boolean;
  /** Why apt cannot upgrade the machine as it is. */
  readonly aptError: string | undefined;
  /** Why nothing may be installed. */
  readonly obstacle: string | undefined;
  /** Why `upgrades` lacks something that the host needs. */
  readonly omission: string | undefined;
}

/** A program or library in the memory of a service. */
interface LoadedFile {
  readonly unit: string;
  readonly owner: string | undefined;
  readonly isLibrary: boolean;
  readonly isReplaced: boolean;
}

interface Installation {
  readonly name: string;
  readonly version: string;
  readonly isNew: boolean;
}

const SERVER = /^postgresql-\d+$/;
const NEEDS_BOOT = /^(linux-image-.*|.*-microcode|firmware-.*|linux-firmware|libc6|dbus(-daemon|-broker)?)$/;
/** update-initramfs keeps a second copy while it works. */
const KERNEL_COPIES = 2;
const KERNEL = /^linux-(?!base|libc)/;
/** In /usr and /var. Nothing removes old kernels, so they stop arriving well before the other updates do. */
const FREE_BYTES = { any: 2 ** 29, kernel: 2 ** 31 };
const NO_KERNEL = 'the new kernel is left out for lack of disk space ("apt autoremove" removes old ones)';

/** `section` has the output of machine.sh. */
export function machineOf(section: (name: string) => string, packages: Machine['packages']): Machine {
  const offered = installationsIn(section('upgrade'));
  const added = offered.filter(({ isNew }) => isNew).map(({ name }) => name);
  const bringsServer = added.some((name) => SERVER.test(name));
  const freeBytes = Math.min(...linesOf(section('free')).map(Number));
  const omitsKernel = added.some((name) => KERNEL.test(name)) && !fitsKernel(section('boot'), freeBytes);
  const upgrades = offered.filter(
    ({ name }) =>
      packages.has(name) && !(bringsServer && followsNewestMajor(name)) && !(omitsKernel && KERNEL.test(name)),
  );
  const fullDisk =
    upgrades.length > 0 && freeBytes < FREE_BYTES.any ? '/usr or /var has less than 512 MB free' : undefined;
  const unfinished = [...packages].filter(([, { isConfigured, isHeld }]) => !isConfigured && !isHeld);
  const aptError = section('error') === '' ? undefined : `apt fails: ${section('error')}`;
  return {
    packages,
    upgrades: new Map([
      ...unfinished.map(([name, { installed }]) => [name, installed] as const),
      ...upgrades.map(({ name, version }) => [name, version] as const),
    ]),
    loaded: loadedFiles(section),
    asksForReboot: section('reboot') !== '',
    aptError,
    // Installing what is unfinished can satisfy the dependencies that apt misses.
    obstacle: otherRelease(packages) ?? (unfinished.length > 0 ? undefined : aptError) ?? fullDisk,
    omission: omitsKernel ? NO_KERNEL : undefined,
  };
}

function installationsIn(simulation: string): readonly Installation[] {
  return [...simulation.matchAll(/^Inst (\S+) (\[\S+\] )?\((\S+)/gm)].map(([, name = '', old, version = '']) => ({
    name,
    version,
    isNew: old === undefined,
  }));
}

/** Metapackages such as postgresql and postgresql-postgis. */
function followsNewestMajor(name: string): boolean {
  return name.startsWith('postgresql') && !/-(common|\d\d)(-|$)/.test(name);
}

function loadedFiles(section: (name: string) => string): readonly LoadedFile[] {
  const keyOf = (path = ''): string => path.replace(/^\/usr/, '');
  const found = [...section('owners').matchAll(/^([^\s:,]+)[:,].*? (\/\S+)$/gm)];
  const owners = new Map(found.map(([, name, path]) => [keyOf(path), name]));
  return linesOf(section('loaded')).map((line) => {
    const [unit = '', path = '', mark] = line.split(' ');
    return { unit, owner: owners.get(keyOf(path)), isLibrary: /\.so\b/.test(path), isReplaced: mark === '(deleted)' };
  });
}

/** The first `parts` numbers of a version. */
export function seriesOf(version: string, parts: number): string {
  return (upstreamVersion(version).match(/\d+/g) ?? []).slice(0, parts).join('.');
}

/** Within one release of a distribution, these two packages keep their series. */
function otherRelease(packages: Machine['packages']): string | undefined {
  for (const [name, parts] of Object.entries({ 'base-files': 1, libc6: 2 })) {
    const { installed = '', available = [] } = packages.get(name) ?? {};
    const next = available.find(
      (version) => compareVersions(version, installed) > 0 && seriesOf(version, parts) !== seriesOf(installed, parts),
    );
    if (next !== undefined) return `apt offers ${name} ${next}, which belongs to another release of the distribution`;
  }
  return undefined;
}

/** `sizes` has the free space in /boot, and then the sizes of the running kernel's files there. */
function fitsKernel(sizes: string, freeBytes: number): boolean {
  const [bootBytes = 0, ...files] = linesOf(sizes).map(Number);
  return freeBytes >= FREE_BYTES.kernel && bootBytes >= KERNEL_COPIES * files.reduce((sum, bytes) => sum + bytes, 0);
}

/** Adds the installed extensions, which need one version on all nodes and a restart of PostgreSQL. */
export function withExtensions(
  programs: readonly Program[],
  installed: readonly string[],
  major: number,
): readonly Program[] {
  const patterns = [new RegExp(`^${VERSIONED_PACKAGE}`), new RegExp(`-${major}(-|$)`)];
  const names = [...new Set(installed)].filter(
    (name) => patterns.every((each) => each.test(name)) && !programs.some(({ packages }) => packages.includes(name)),
  );
  return [...programs, ...names.map((name): Program => ({ name, packages: [name], units: [UNITS.agent] }))];
}

/** What runs old code once `names` are installed. Setup restarts only its own services, so a library of another needs a reboot. */
export function restartsAfter(
  machine: Machine | undefined,
  names: readonly string[],
): { readonly units: readonly string[]; readonly needsReboot: boolean } {
  if (machine === undefined) return { units: [], needsReboot: false };
  const { loaded, asksForReboot } = machine;
  const stale = loaded.filter(({ owner = '', isReplaced }) => isReplaced || names.includes(owner));
  const isSystemStale = stale.some(({ unit, isLibrary }) => isLibrary && !/^kornak[.-]/.test(unit));
  return {
    units: stale.map(({ unit }) => unit),
    needsReboot: asksForReboot || isSystemStale || names.some((name) => NEEDS_BOOT.test(name)),
  };
}

/** What a simulated installation of `packages`, as NAME=VERSION, does beyond that and adding their dependencies. */
export function unplannedChange(simulation: string, packages: readonly string[]): string | undefined {
  const removed = /^Remv (\S+)/m.exec(simulation)?.[1];
  if (removed !== undefined) return `apt would remove ${removed}`;
  const extra = installationsIn(simulation).find(({ name, version, isNew }) =>
    isNew ? SERVER.test(name) : !packages.includes(`${name.replace(/:.*/, '')}=${version}`),
  );
  return extra && `apt would also install ${extra.name} ${extra.version}`;
}
