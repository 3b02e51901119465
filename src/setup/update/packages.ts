// Which packages an update covers, and the one version of each that all hosts get. It does no I/O.
import { isAtLeast } from '../../core/basics/version-order.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { Refusal } from '../../system/refusal.ts';
import type { ClusterSpec, Host } from '../cluster-file/cluster-spec.ts';
import { upstreamVersion } from '../observe/versions.ts';
import { KORNAK_PACKAGE, packagesOf } from '../render/host-setup.ts';
import { type Unit, UNITS } from '../render/layout.ts';

export interface Program {
  readonly name: string;
  /** A host has the program if setup installs the first one there. */
  readonly packages: readonly [string, ...string[]];
  /** The services that run it. */
  readonly units: readonly Unit[];
}

export interface PackageState {
  readonly installed: string;
  /** False after an installation that was interrupted. */
  readonly isConfigured: boolean;
  readonly isHeld: boolean;
  /** The versions that the host can install. */
  readonly available: readonly string[];
  /** Further versions, which Ubuntu releases only to some machines so far. A new host gets them anyway. */
  readonly phased?: readonly string[];
}

/** The oldest release from which etcd's upgrade guide allows the step to a series. */
const ETCD_BEFORE: Readonly<Record<string, string>> = { '3.6': '3.5.32', '3.7': '3.6.11' };

export function allPrograms(major: number): readonly Program[] {
  return [
    { name: 'kornak', packages: [KORNAK_PACKAGE], units: [UNITS.agent, UNITS.router, UNITS.gate] },
    {
      name: 'postgresql',
      packages: [`postgresql-${major}`, `postgresql-client-${major}`, 'libpq5'],
      units: [UNITS.agent],
    },
    { name: 'etcd', packages: ['etcd-server', 'etcd-client'], units: [UNITS.etcd] },
    { name: 'haproxy', packages: ['haproxy'], units: [UNITS.haproxy] },
    { name: 'pgbouncer', packages: ['pgbouncer'], units: [UNITS.pgbouncer] },
    { name: 'keepalived', packages: ['keepalived'], units: [UNITS.keepalived] },
    { name: 'pgbackrest', packages: ['pgbackrest'], units: [] },
  ];
}

/** `only` is a list with commas. Throws Refusal if it has an unknown name. */
export function selectPrograms(only: string | undefined, major: number): readonly Program[] {
  const programs = allPrograms(major);
  const names = programs.map(({ name }) => name);
  const wanted = only?.split(',').map((name) => name.trim().toLowerCase()) ?? names;
  const unknown = wanted.find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new Refusal(SETUP_ERRORS.unknownProgram({ name: JSON.stringify(unknown), names: names.join(', ') }));
  return programs.filter(({ name }) => wanted.includes(name));
}

export function programsOn(
  host: Host,
  programs: readonly Program[],
  spec: ClusterSpec,
  major: number,
): readonly Program[] {
  return programs.filter(({ packages }) => packagesOf(host, spec, major).includes(packages[0]));
}

/** The newest version that every host has or can install. `states` is by host name. Throws Refusal if there is none. */
export function commonVersion(name: string, states: ReadonlyMap<string, PackageState>): string {
  const present = [...states.values()].map(({ installed }) => installed);
  const all = [...states.values()].map((state) => withPhased(state, present));
  const version = all
    .flatMap(reachable)
    .filter((each) => all.every((state) => reachable(state).includes(each)))
    .toSorted(compareVersions)
    .at(-1);
  if (version === undefined) {
    const detail = [...states].map(([host, state]) => `${host} can have ${reachable(state).join(' or ')}`).join('; ');
    throw new Refusal(SETUP_ERRORS.noCommonVersion({ name, detail }));
  }
  if (name === 'etcd-server') for (const { installed } of all) checkEtcdStep(installed, version);
  return version;
}

/** Makes those phased versions available that another host has installed. The rest wait until Ubuntu has released them fully. */
export function withPhased(state: PackageState, present: readonly string[]): PackageState {
  return { ...state, available: [...state.available, ...(state.phased ?? []).filter((it) => present.includes(it))] };
}

/** Whether the host has, and can get from apt, only older versions. False if the update leaves the package alone. */
export function needsFileFor(version: string, state: PackageState | undefined): boolean {
  return state !== undefined && !state.isHeld && reachable(state).every((each) => compareVersions(each, version) < 0);
}

function reachable({ installed, available }: PackageState): readonly string[] {
  return [installed, ...available.filter((version) => compareVersions(version, installed) > 0)];
}

function checkEtcdStep(installed: string, version: string): void {
  const from = upstreamVersion(installed);
  const to = upstreamVersion(version);
  const [major = 0, minor = 0] = from.split('.').map(Number);
  const next = `${major}.${minor + 1}`;
  if (!isAtLeast(to, next)) return;
  const needed = to.startsWith(`${next}.`) ? (ETCD_BEFORE[next] ?? from) : `${next}.0`;
  if (!isAtLeast(from, needed)) throw new Refusal(SETUP_ERRORS.etcdJump({ from, to, needed }));
}

/** The order of `dpkg --compare-versions`. */
export function compareVersions(a: string, b: string): number {
  const left = partsOf(a);
  const right = partsOf(b);
  return left.map((part, index) => compareKeys(part, right[index] ?? [])).find((order) => order !== 0) ?? 0;
}

/** A sort key each for the epoch, the upstream version and the revision. Text ends with 0, and is followed by a number. */
function partsOf(version: string): readonly (readonly number[])[] {
  const [, epoch = '', upstream = '', revision = ''] = /^(?:(\d+):)?(.*?)(?:-([^-]*))?$/.exec(version) ?? [];
  return [epoch, upstream, revision].map((part) =>
    [...part.matchAll(/(\D*)(\d*)/g)].flatMap(([, text = '', digits]) => [
      ...text.split('').map(weightOf),
      0,
      Number(digits),
    ]),
  );
}

/** A tilde sorts before the end of the text, and letters before other characters. */
function weightOf(character: string): number {
  return character === '~' ? -1 : character.charCodeAt(0) + (/[a-z]/i.test(character) ? 0 : 256);
}

function compareKeys(a: readonly number[], b: readonly number[]): number {
  const longer = a.length > b.length ? a : b;
  return longer.map((_, index) => (a[index] ?? 0) - (b[index] ?? 0)).find((order) => order !== 0) ?? 0;
}
