// Decides the steps of an update. It does no I/O.
import type { Caution } from '../../client/planned-work/findings.ts';
import { successorsOf } from '../../client/planned-work/successors.ts';
import { toleratedProblems } from '../../client/planned-work/verdict.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { WINDOW_ERRORS } from '../../errors/features/window.ts';
import { Refusal } from '../../system/refusal.ts';
import { type ClusterSpec, hostLabel, hostsWith, type Role } from '../cluster-file/cluster-spec.ts';
import { isReady, isRunning, isSynchronousStandby, leaderOf, type ObservedHost } from '../observe/facts.ts';
import type { Action, Plan, Stage } from '../plan/step.ts';
import { KORNAK_PACKAGE } from '../render/host-setup.ts';
import { type Unit, UNITS } from '../render/layout.ts';
import { type Health, hostDowntime, hostObstacle } from './host-verdict.ts';
import { type Machine, restartsAfter } from './machine.ts';
import type { Software } from './observe.ts';
import { commonVersion, compareVersions, type PackageState, type Program } from './packages.ts';
import type { PackageFile } from '../observe/read-package.ts';

export interface UpdateHost extends ObservedHost {
  readonly software: Software;
  /** With this, the update covers all packages, and restarts or reboots what uses them. */
  readonly machine?: Machine | undefined;
}

export interface UpdateInput {
  readonly spec: ClusterSpec;
  readonly hosts: readonly UpdateHost[];
  readonly health: Health;
  readonly programs: readonly Program[];
  /** They take the place of the Kornak packages in apt's repositories. */
  readonly files: readonly PackageFile[];
  /** Those of the machine that runs the update. */
  readonly ownAddresses: readonly string[];
  readonly reboot: boolean;
  readonly allowDowntime: boolean;
}

export interface UpdatePlan extends Plan {
  /** One line for each package that changes. */
  readonly versions: readonly string[];
  /** One line for each kind of connection that is closed. */
  readonly dropped: readonly string[];
}

/** What one host needs. */
interface Work {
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

/** Throws Refusal unless every host that needs work could be updated now. */
export function planUpdate(input: UpdateInput): UpdatePlan {
  for (const { machine, ...host } of input.hosts)
    if (machine?.obstacle !== undefined)
      throw new Refusal(WINDOW_ERRORS.machineNotReady({ host: hostLabel(host), reason: machine.obstacle }));
  const { targets, versions, notes } = chooseVersions(input);
  const works = input.hosts
    .toSorted((a, b) => rankOf(a, input.health) - rankOf(b, input.health))
    .map((host) => workOf(host, targets, input))
    .filter((work) => installs(work) || work.reboots || work.renewed.length > 0);
  const downtime = works.flatMap((work, index) => checkedDowntime(work, works.slice(0, index), input));
  // An earlier run may have installed a version there that does not work.
  for (const host of input.hosts.filter((each) => !works.some((work) => work.host === each))) {
    const reason = faultOf(host, input.health);
    if (reason !== undefined) throw new Refusal(SETUP_ERRORS.updatedHostFails({ host: hostLabel(host), reason }));
  }
  const onAll = (title: string, actions: (work: Work) => readonly Action[]): Stage => ({
    title,
    isParallel: true,
    steps: works.flatMap((work) => actions(work).map((action) => ({ ...action, host: work.host }))),
  });
  const stages = [
    onAll('Download', ({ host, packages }) => [
      ...when(packages.length > 0 && host.machine !== undefined, { kind: 'checkPackages', packages }),
      ...when(packages.length > 0, { kind: 'download', packages }),
    ]),
    onAll('Prepare', ({ reboots }) => (reboots ? [{ kind: 'markReboot' }] : [])),
    ...works.map((work) => ({
      title: `Update ${work.host.name}`,
      isParallel: false,
      steps: actionsOf(work, input).map((action) => ({ ...action, host: work.host })),
    })),
  ];
  return {
    stages: stages.filter(({ steps }) => steps.length > 0),
    isComplete: true,
    versions: [...versions, ...otherVersions(input)],
    dropped: droppedConnections(works, input.spec),
    notes: [
      ...notes,
      ...hostNotes(works, input),
      ...downtime,
      ...toleratedProblems(input.health).map((text) => `Check this first: ${text}.`),
    ],
  };
}

function chooseVersions({ hosts, programs, files }: UpdateInput) {
  const [targets, versions, notes] = [new Map<string, string>(), new Array<string>(), new Array<string>()];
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
function otherUpgrades({ machine }: UpdateHost, programs: readonly Program[]): readonly (readonly [string, string])[] {
  return [...(machine?.upgrades ?? [])].filter(([name]) => !programs.some(({ packages }) => packages.includes(name)));
}

function otherVersions({ hosts, programs }: UpdateInput): readonly string[] {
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

function filesFor(name: string, { facts }: UpdateHost, files: readonly PackageFile[]): readonly PackageFile[] {
  return files.filter(({ architecture }) => name === KORNAK_PACKAGE && architecture === facts.architecture);
}

function faultOf({ name, address, roles, facts, software }: UpdateHost, health: Health): string | undefined {
  const unit = software.inactive.find((each) => facts.services.get(each)?.isEnabled);
  if (unit !== undefined) return `${unit} is not active`;
  if (roles.includes('etcd') && !health.etcd?.some((member) => member.address === address && member.isHealthy))
    return 'its etcd member is not healthy';
  if (roles.includes('database') && !health.members.some((member) => member.name === name && isReady(member)))
    return 'it is neither the primary nor streaming';
  return roles.includes('proxy') && !health.routed.includes(name)
    ? 'its proxies have no route to the primary'
    : undefined;
}

/** A faulty package shows first where it does the least harm. */
function rankOf(host: UpdateHost, health: Health): number {
  const { members } = health;
  const member = members.find(({ name }) => name === host.name);
  if (host.name === leaderOf(members)?.name) return 3;
  if (faultOf(host, health) !== undefined) return -1;
  return member === undefined ? 0 : 1 + Number(isSynchronousStandby(member));
}

function workOf(host: UpdateHost, targets: ReadonlyMap<string, string>, input: UpdateInput): Work {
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

function cautionOf({ renewed }: Work): Caution {
  return renewed.includes(UNITS.agent) ? 'attended' : 'online';
}

function installs({ packages, packageFile }: Work): boolean {
  return packages.length > 0 || packageFile !== undefined;
}

function stoppedRoles({ host, renewed }: Work): readonly Role[] {
  return host.roles.filter((role) => renewed.includes(ROLE_UNITS[role]));
}

/** Throws Refusal unless the cluster can do without the host. Returns a note if the user has accepted an interruption. */
function checkedDowntime(
  work: Work,
  before: readonly Work[],
  { spec, health, allowDowntime }: UpdateInput,
): readonly string[] {
  const { host, units, reboots } = work;
  const disabled = units.find((unit) => reboots && host.facts.services.get(unit)?.isEnabled !== true);
  const earlier = before.filter(({ renewed }) => renewed.includes(UNITS.agent)).map((each) => each.host.name);
  const trouble =
    hostObstacle({ caution: cautionOf(work), host, earlier }, spec, health)?.reason ??
    (disabled && `${disabled} is not enabled to start at boot`);
  if (trouble !== undefined) throw new Refusal(SETUP_ERRORS.notReady({ host: hostLabel(host), reason: trouble }));
  const reason = hostDowntime(host, stoppedRoles(work), spec, health).join('; ');
  if (reason === '') return [];
  if (!allowDowntime) throw new Refusal(SETUP_ERRORS.needsDowntime({ host: hostLabel(host), reason }));
  return [`The service is interrupted while ${host.name} is updated: ${reason}.`];
}

/** The steps up to the first restart. Packages are installed while the old programs still run, so a failed installation stops nothing. */
function installationOf(work: Work, { health, allowDowntime }: UpdateInput): readonly Action[] {
  const { host, packages, packageFile, renewed, candidates, changesPostgres } = work;
  const stopsDatabase = renewed.includes(UNITS.agent);
  const mayLead = !stopsDatabase || leaderOf(health.members)?.name === host.name;
  const first = { caution: cautionOf(work), stopped: allowDowntime ? [] : stoppedRoles(work), mayLead };
  const later = { ...first, mayLead: mayLead && candidates.length === 0 };
  // Kornak's package replaces the agent. A stop between the two agents would leave PostgreSQL running.
  const awaitsMember = installs(work) && stopsDatabase && isRunning(host.facts, UNITS.agent);
  const changes = [
    ...when(candidates.length > 0, { kind: 'switchover', candidates }, { kind: 'waitMember' }),
    ...when(awaitsMember && !later.mayLead, { kind: 'leaveSync', ...later }),
    ...when(installs(work), { kind: 'install', packages, packageFile }),
  ];
  const last = { ...later, awaitsMember, isOutdated: awaitsMember && changesPostgres };
  return [
    { kind: 'checkWithout', ...first },
    ...changes,
    ...when(changes.length > 0 && renewed.length > 0, { kind: 'checkWithout', ...last }),
  ];
}

function actionsOf(work: Work, input: UpdateInput): readonly Action[] {
  const { units, renewed, reboots } = work;
  return [
    ...installationOf(work, input),
    ...when(renewed.includes(UNITS.etcd), { kind: 'moveEtcdLeader' }),
    ...when(reboots, ...rebootOf(work)),
    ...renewed.flatMap((unit) => [
      ...when(!reboots, ...restartOf(unit, work)),
      ...when(unit === UNITS.etcd, { kind: 'waitEtcd' }),
      ...when(unit === UNITS.agent, { kind: 'waitMember' }),
    ]),
    { kind: 'waitServices', units, renewed },
  ];
}

/** The virtual IP leaves before the shutdown begins, which then drains the proxies. */
function rebootOf({ host, units }: Work): readonly Action[] {
  const movesAddress = host.machine !== undefined && units.includes(UNITS.keepalived);
  return [...when(movesAddress, { kind: 'restart', unit: UNITS.keepalived }), { kind: 'reboot' }];
}

function restartOf(unit: Unit, { host, units, renewed }: Work): readonly Action[] {
  if (unit === UNITS.agent) return [{ kind: 'restartMember' }];
  // HAProxy runs the new program after a reload, and keeps its sessions.
  if (unit === UNITS.haproxy && isRunning(host.facts, unit)) return [{ kind: 'reload', unit }];
  if (unit === UNITS.keepalived && renewed.includes(UNITS.pgbouncer)) return [];
  // PgBouncer refuses clients while it stops. A restart of keepalived hands the virtual IP to another host first.
  const movesAddress = unit === UNITS.pgbouncer && units.includes(UNITS.keepalived);
  return [...when(movesAddress, { kind: 'restart', unit: UNITS.keepalived }), { kind: 'restart', unit }];
}

function when<const Item extends Action | string>(condition: boolean, ...items: readonly Item[]): readonly Item[] {
  return condition ? items : [];
}

function droppedConnections(works: readonly Work[], { hosts, postgres, proxy }: ClusterSpec): readonly string[] {
  const line = (applies: (work: Work) => boolean, text: string): readonly string[] => {
    const names = works.filter(applies).map(({ host }) => host.name);
    return when(names.length > 0, `${names.join(', ')}: ${text}`);
  };
  const hasProxies = hostsWith('proxy', hosts).length > 0;
  const ports = (port: number): string => `port ${postgres.port}${hasProxies ? ` or ${port}` : ''}`;
  const held = hasProxies ? `; PgBouncer holds its clients on port ${proxy.poolPort}` : '';
  return [
    ...line(
      ({ candidates }) => candidates.length > 0,
      `sessions on the primary through ${ports(proxy.writePort)}, at the switchover${held}`,
    ),
    ...line(
      ({ renewed }) => renewed.includes(UNITS.agent),
      `sessions on that host's PostgreSQL, such as those through ${ports(proxy.readPort)}`,
    ),
    ...line(
      ({ renewed }) => renewed.includes(UNITS.pgbouncer),
      `the clients of that host's PgBouncer, on port ${proxy.poolPort}`,
    ),
    ...line(
      ({ reboots, units }) => reboots && units.includes(UNITS.haproxy),
      `the clients of that host's HAProxy, on ports ${proxy.writePort} and ${proxy.readPort}`,
    ),
    ...line(
      ({ renewed }) =>
        proxy.virtualIp !== undefined && (renewed.includes(UNITS.pgbouncer) || renewed.includes(UNITS.keepalived)),
      `all connections to ${proxy.virtualIp}, if that host has the address`,
    ),
  ];
}

function hostNotes(works: readonly Work[], { spec, hosts, reboot, ownAddresses }: UpdateInput): readonly string[] {
  const names = (applies: (host: UpdateHost) => boolean): string =>
    hosts
      .filter(applies)
      .map(({ name }) => name)
      .join(', ');
  const stale = names(({ software }) => !software.hasFreshLists);
  const due = names(({ software, machine }) => software.isRebootDue && machine === undefined);
  const spared = names((host) => !works.some((work) => work.host === host && work.reboots));
  const own = works.find(({ host, reboots }) => reboots && ownAddresses.includes(host.address));
  const next = own === works.at(-1) ? 'run "kornakctl doctor"' : 'run it again to continue';
  const stopsDatabase = works.some(({ renewed }) => renewed.includes(UNITS.agent));
  return [
    ...when(own !== undefined, `This command runs on ${own?.host.name}, and ends when that reboots. Then ${next}.`),
    ...hosts.flatMap(({ name, machine }) =>
      machine?.omission === undefined ? [] : `On ${name}, ${machine.omission}.`,
    ),
    ...when(stale !== '', `"apt-get update" failed on ${stale}, so there may be newer versions.`),
    ...when(!reboot && due !== '', `An earlier update has yet to reboot ${due}. Pass --reboot to finish it.`),
    ...when(reboot && spared !== '', `This continues an earlier update, and does not reboot ${spared}.`),
    ...when(
      reboot && spec.existingEtcd !== undefined,
      'Setup cannot tell whether your own etcd needs one of these hosts.',
    ),
    ...when(
      stopsDatabase && hostsWith('database', hosts).length === 2,
      'While one node is down, new commits have only one copy.',
    ),
    ...when(stopsDatabase && spec.backup !== undefined, 'A backup that runs during the update may fail.'),
  ];
}
