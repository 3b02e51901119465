// What an update must install, restart or reboot on one host. It does no I/O.
import type { Caution } from '../../client/planned-work/findings.ts';
import { successorsOf } from '../../client/planned-work/successors.ts';
import type { Role } from '../cluster-file/cluster-spec.ts';
import { isRunning, leaderOf } from '../observe/facts.ts';
import { KORNAK_PACKAGE } from '../render/host-setup.ts';
import { type Unit, UNITS } from '../render/layout.ts';
import type { UpdateHost, UpdateInput } from './input.ts';
import { restartsAfter } from './machine.ts';
import type { Program } from './packages.ts';
import { filesFor, otherUpgrades } from './target-versions.ts';

/** What one host needs. */
export interface Work {
  readonly host: UpdateHost;
  /** As NAME=VERSION. */
  readonly packages: readonly string[];
  readonly packageFile: string | undefined;
  readonly units: readonly Unit[];
  /** The units that get a new process, in starting order. */
  readonly renewed: readonly Unit[];
  readonly reboots: boolean;
  /** Its PostgreSQL or an extension gets new files, or may have got them in an earlier run. */
  readonly changesPostgres: boolean;
  /** Empty unless it is the primary and hands over. */
  readonly candidates: readonly string[];
}

const ROLE_UNITS: Readonly<Record<Role, Unit>> = { database: UNITS.agent, etcd: UNITS.etcd, proxy: UNITS.pgbouncer };

export function workOf(host: UpdateHost, targets: ReadonlyMap<string, string>, input: UpdateInput): Work {
  const { hosts, health, programs, files } = input;
  const { software, facts } = host;
  const duePrograms = [...targets].filter(([name, version]) => {
    const state = software.packages.get(name);
    return state !== undefined && (state.installed !== version || !state.isConfigured);
  });
  const due = [...duePrograms, ...otherUpgrades(host, programs)];
  const stale = restartsAfter(
    host.machine,
    due.map(([name]) => name),
  );
  const fileOf = ([name, version]: readonly [string, string]): string | undefined =>
    filesFor(name, host, files).find((file) => file.version === version)?.path;
  const changed = programs.filter(({ packages }) => due.some(([name]) => packages.includes(name)));
  const outdated = [...software.outdated, ...stale.units, ...changed.flatMap(({ units }) => units)];
  const isResuming = hosts.some((each) => each.software.isRebootDue);
  const reboots = stale.needsReboot || (input.reboot && (!isResuming || software.isRebootDue || due.length > 0));
  const units = Object.values(UNITS).filter((unit) => isRunning(facts, unit) || facts.services.get(unit)?.isEnabled);
  const renewed = units.filter((unit) => reboots || outdated.includes(unit));
  const handsOver = renewed.includes(UNITS.agent) && leaderOf(health.members)?.name === host.name;
  return {
    host,
    packages: due.filter((each) => fileOf(each) === undefined).map((each) => each.join('=')),
    packageFile: due.map(fileOf).find((path) => path !== undefined),
    units,
    renewed,
    reboots,
    changesPostgres: software.outdated.includes(UNITS.agent) || changed.some(isPartOfPostgres),
    candidates: handsOver ? successorsOf(health).map(({ name }) => name) : [],
  };
}

function isPartOfPostgres({ packages, units }: Program): boolean {
  return units.includes(UNITS.agent) && !packages.includes(KORNAK_PACKAGE);
}

export function cautionOf({ renewed }: Work): Caution {
  return renewed.includes(UNITS.agent) ? 'attended' : 'online';
}

export function installs({ packages, packageFile }: Work): boolean {
  return packages.length > 0 || packageFile !== undefined;
}

export function stoppedRoles({ host, renewed }: Work): readonly Role[] {
  return host.roles.filter((role) => renewed.includes(ROLE_UNITS[role]));
}
