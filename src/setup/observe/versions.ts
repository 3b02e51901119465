// The versions of the programs that setup installs, and the oldest ones that work.
import { ownVersion } from '../../client/own-version.ts';
import { versionFacts } from '../../core/basics/major-versions.ts';
import { isAtLeast } from '../../core/basics/version-order.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import type { Problem } from '../../errors/problem.ts';
import { knownFaults } from '../../features/health/known-faults.ts';
import { versionNeededBy } from '../../features/repository/pgbackrest/storage.ts';
import { Refusal } from '../../system/refusal.ts';
import { type ClusterSpec, hostLabel } from '../cluster-file/cluster-spec.ts';
import { repositoriesIn } from '../cluster-file/repositories.ts';
import { type HostProbe, isRunning, type LeavingHost, type ObservedHost, ownData, packageVersion } from './facts.ts';
import type { BlueprintBase } from '../render/blueprint.ts';
import { KORNAK_PACKAGE, packagesOf } from '../render/host-setup.ts';
import { PATHS, UNITS } from '../render/layout.ts';

interface Requirement {
  readonly name: string;
  readonly oldest: string;
  readonly purpose?: string;
  /** What the cluster file can do without the program. */
  readonly alternative: string;
  readonly isInUse: boolean;
}

/** 2.2.7 for the package version 1:2.2.7-1+b2. */
export function upstreamVersion(version: string): string {
  return /^(?:\d+:)?(\d+(?:\.\d+)*)/.exec(version)?.[1] ?? version;
}

/** The version of the running PgBouncer, if its package is newer. */
export function outdatedPgbouncer(facts: LeavingHost['facts']): string | undefined {
  const running = facts?.runningPgbouncer;
  const installed = packageVersion(facts, 'pgbouncer');
  if (running === undefined || installed === undefined) return undefined;
  return isAtLeast(running, upstreamVersion(installed)) ? undefined : running;
}

/**
 * The version of each program that is installed, or that apt would install, by the name of its package. PgBouncer's file
 * must suit both a reload and a restart, so an older process counts instead. HAProxy runs the new program at a reload.
 */
export function programVersions({ facts }: LeavingHost, probe: HostProbe | undefined): ReadonlyMap<string, string> {
  const packages = [...(probe?.candidates ?? []), ...(facts?.unconfigured ?? []), ...(facts?.packages ?? [])];
  const running = outdatedPgbouncer(facts);
  if (running !== undefined) packages.push(['pgbouncer', running]);
  return new Map(packages.map(([name, version]) => [name, upstreamVersion(version)]));
}

/** A Kornak older than this one may not read the files that it writes. A repository that fails is reported by another check. */
export function getsKornakFromApt({ apt }: ClusterSpec, probe: HostProbe | undefined): boolean {
  if (apt.kornak === undefined) return false;
  const offered = probe?.candidates?.get(KORNAK_PACKAGE);
  if (offered === undefined) return probe?.sourcesError !== undefined;
  return isAtLeast(upstreamVersion(offered), upstreamVersion(ownVersion()));
}

/** The first host whose Kornak is newer than this kornakctl. */
export function newerKornak(hosts: readonly LeavingHost[]): Record<'host' | 'version', string> | undefined {
  return hosts
    .map(({ name, facts }) => ({ host: name, version: upstreamVersion(packageVersion(facts, KORNAK_PACKAGE) ?? '0') }))
    .find(({ version }) => !isAtLeast(upstreamVersion(ownVersion()), version));
}

export interface VersionFlags {
  readonly allowOlderKornakctl?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
}

/** Throws Refusal if this kornakctl is about to write its files or its package to a cluster with a newer Kornak. */
export function checkOwnVersion(hosts: readonly LeavingHost[], { allowOlderKornakctl, dryRun }: VersionFlags): void {
  const newer = newerKornak(hosts);
  if (newer !== undefined && allowOlderKornakctl !== true && dryRun !== true)
    throw new Refusal(SETUP_ERRORS.olderKornakctl({ ...newer, own: ownVersion() }));
}

/** A program that the cluster already uses is no reason to refuse a change, which may be a repair. */
export function* versionProblems(
  host: ObservedHost,
  probe: HostProbe | undefined,
  spec: ClusterSpec,
  major: number,
): Generator<Problem> {
  const versions = programVersions(host, probe);
  const needed = packagesOf(host, spec, major);
  for (const { name, oldest, purpose = '', alternative, isInUse } of requirements(host, spec, major)) {
    const found = versions.get(name);
    if (needed.includes(name) && !isInUse && found !== undefined && !isAtLeast(found, oldest))
      yield SETUP_ERRORS.programTooOld({ host: hostLabel(host), name, oldest, purpose, found, alternative });
  }
}

/** One warning for each known fault of a program that the hosts have, or would get. */
export function faultWarnings(
  { spec, fixed, versions }: BlueprintBase,
  seen: readonly LeavingHost[] = [],
): readonly string[] {
  const major = fixed['postgresql.version'];
  const usage = { storages: repositoriesIn(spec).map(({ repository }) => repository), major };
  const found = spec.hosts.flatMap((host) => {
    const used = packagesOf(host, spec, major).map((name) => [name, versions?.get(host.name)?.get(name)] as const);
    const facts = seen.find(({ name }) => name === host.name)?.facts;
    const patched = outdatedPgbouncer(facts) === undefined ? facts?.pgbouncerPatches : [];
    return knownFaults(Object.fromEntries(used), usage, patched).map((fault) => ({ fault, name: host.name }));
  });
  const update = 'a host that has the package then needs "kornakctl setup update"';
  const fix =
    spec.apt.postgresql === undefined
      ? `For a newer one, set apt.postgresql to true in the cluster file; ${update}.`
      : 'Once this file is applied, "kornakctl setup update" installs the newest one.';
  return [...new Set(found.map(({ fault }) => fault))].map((fault) => {
    const names = found.filter((each) => each.fault === fault).map(({ name }) => name);
    return `On ${names.join(', ')}, ${fault}. ${fix}`;
  });
}

function requirements({ facts }: ObservedHost, spec: ClusterSpec, major: number): readonly Requirement[] {
  const alternative = 'choose other proxy.hosts';
  const pgbackrest = {
    name: 'pgbackrest',
    oldest: versionFacts(major).pgBackRest,
    purpose: ` to back up PostgreSQL ${major}`,
    alternative: 'remove the backup section',
    isInUse:
      (ownData(facts)?.version ?? major) >= major && /^ {2}backup:/m.test(facts.files.get(PATHS.member)?.content ?? ''),
  };
  const forStorage = repositoriesIn(spec)
    .flatMap(({ repository }) => versionNeededBy(repository) ?? [])
    .map(({ needed, purpose }) => ({
      name: 'pgbackrest',
      oldest: needed,
      purpose,
      alternative: 'choose other storage',
      isInUse: false,
    }));
  return [
    { name: 'haproxy', oldest: '2.6', alternative, isInUse: isRunning(facts, UNITS.haproxy) },
    { name: 'pgbouncer', oldest: '1.18', alternative, isInUse: isRunning(facts, UNITS.pgbouncer) },
    { name: 'keepalived', oldest: '2.2', alternative, isInUse: isRunning(facts, UNITS.keepalived) },
    ...(spec.backup === undefined ? [] : [pgbackrest, ...forStorage]),
  ];
}
