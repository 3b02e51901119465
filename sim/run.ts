import { Convergence } from './check/convergence.ts';
import { reportOf, type Violation } from './check/violation.ts';
import { watchHangs } from './check/hang-watch.ts';
import { Cluster } from './cluster/cluster.ts';
import { configMistakes } from './fault/config-mistakes.ts';
import {
  inPlaceOfStrictMode,
  lostStandbys,
  withRequiredStandby,
  withRequiredStandbyAndSpare,
} from './fault/lost-standbys.ts';
import { shareFault } from './fault/shared-faults.ts';
import { primaryCrashes } from './fault/primary-crashes.ts';
import { grayLinks } from './fault/gray-links.ts';
import { divergeMember } from './fault/diverged-members.ts';
import { Injector } from './fault/injector.ts';
import { lostDisks } from './fault/lost-disks.ts';
import { raceElection } from './fault/election-races.ts';
import { changeLibrary } from './fault/library-change.ts';
import { plannedWork } from './fault/planned-work.ts';
import { ProgramPauses } from './fault/program-pauses.ts';
import { RareFaults } from './fault/rare.ts';
import { restartsUnderGrant } from './fault/restarts-under-grant.ts';
import { restores } from './fault/restores.ts';
import { SiteFaults } from './fault/site-faults.ts';
import { StandbyPeriods } from './fault/standby-periods.ts';
import { upgrades } from './fault/upgrades.ts';
import { type FaultKind, ONE_WAY_CUTS } from './fault/kinds.ts';
import type { Mutant } from './mutant/mutant.ts';
import { FIRST_SEED_WITH_SITES, withSites } from './sites.ts';
import { soakOptionsOf } from './soak.ts';
import { optionsOf } from './swarm.ts';
import type { Options } from './options.ts';
import { Chance } from './time/chance.ts';
import { disturbances } from './fault/disturbances.ts';
import { damagedPages } from './fault/damaged-pages.ts';
import { damagedWal, withDamagedWal } from './fault/damaged-wal.ts';
import { machinePauses } from './fault/machine-pauses.ts';
import { breakOneMachine, FIRST_SEED_WITH_BAD_MACHINE, withBadMachine } from './fault/bad-machine.ts';
import type { Survival } from './check/survival-check.ts';
import { FIRST_SEED_WITH_INCIDENT, stageIncident, withIncident } from './fault/incidents.ts';
import { FIRST_SEED_WITH_ONE_FAULT, withOneFault } from './fault/one-fault.ts';
import { arrangeMishap } from './fault/mishaps.ts';

/** How often the cluster's health is checked after the faults. */
const POLL_MS = 500;
/** Far more events than any run needs. A run that reaches this limit is looping. */
const EVENTS_MAX = 5_000_000;

export interface RunResult {
  readonly seed: number;
  /** undefined: every invariant held, and the cluster became healthy. */
  readonly violation: { readonly invariant: string; readonly text: string; readonly atMs: number } | undefined;
  readonly faults: ReadonlyMap<FaultKind, number>;
  readonly faultCount: number;
  readonly oneWayCuts: number;
  /** Counts by the combination of processes that were paused together on one machine. */
  readonly standstills: ReadonlyMap<string, number>;
  readonly clockRates: readonly number[];
  readonly leaderChanges: number;
  /** Leader changes that ended a term whose leader key still existed. */
  readonly revocations: number;
  readonly acknowledged: number;
  readonly acknowledgedSynchronously: number;
  readonly lostAsynchronously: number;
  readonly excusedAfterThaw: number;
  readonly leftAlone: number;
  readonly acknowledgedByCancel: number;
  readonly disturbances: number;
  /** Writes to etcd whose outcome the caller never learned. */
  readonly unknownOutcomes: number;
  readonly rules: ReadonlyMap<string, number>;
  /** How often each `situation: rule` pair occurred. */
  readonly situations: ReadonlyMap<string, number>;
  /** The pairs that are missing from the decision table. */
  readonly undecided: ReadonlySet<string>;
  readonly healedInMs: number;
  /** Time that passed in the simulated world. */
  readonly simulatedMs: number;
  readonly events: number;
  readonly trace: readonly string[];
  /** Only in a run with a bad machine or an incident. */
  readonly survival?: Survival;
}

/** Calls back once the microtask queue is empty, which only the host of the simulation can detect exactly. */
type AtRest = (callback: () => void) => void;

interface Events {
  count: number;
  readonly atRest: AtRest;
}

export interface RunRequest {
  readonly seed: number;
  readonly isTraced?: boolean;
  readonly mutant?: Mutant | undefined;
  /** Uses the mutant's options without the mutation. A seed that catches the mutant must pass this way. */
  readonly isControl?: boolean;
  /** Ends the faults at this time, if that is earlier than usual. The run is the same until then. */
  readonly faultyMsMax?: number | undefined;
  /** Simulates hours instead of minutes, with less frequent faults. */
  readonly isSoak?: boolean;
  /** Speeds up the run without changing it. */
  readonly atRest?: AtRest;
}

/** Creates a cluster, injects faults, repairs them unless they are to last, and returns the result. The same seed gives the same run. */
export async function simulate(request: RunRequest): Promise<RunResult> {
  const { mutant } = request;
  const options = optionsFor(request);
  const present = request.isControl === true ? undefined : mutant;
  const cluster = new Cluster(options, { isTraced: request.isTraced === true, mutant: present });
  cluster.trace.note('RUN', () => JSON.stringify({ ...options, faults: [...options.faults] }));
  const events = {
    count: 0,
    atRest: request.atRest ?? ((goOnNow) => void cluster.settler.settle().then(goOnNow)),
  } satisfies Events;
  const injector = new Injector(cluster, new Chance(options.seed ^ 0x6a09e667));
  const { badMachine, incident } = options;
  const chance = new Chance(options.seed ^ 0x80deb1fe);
  const survival = incident
    ? stageIncident(cluster, chance, incident)
    : badMachine && breakOneMachine(cluster, chance, badMachine);
  if (survival === undefined) return injectAndRepair(cluster, injector, request, events);
  while (!survival.isOver()) await advance(cluster, cluster.agenda.nowMs + POLL_MS, events);
  const end = { healedAtMs: cluster.agenda.nowMs, events: events.count, standstills: new Map() };
  return { ...resultOf(cluster, injector, end), survival: survival.result };
}

async function injectAndRepair(
  cluster: Cluster,
  injector: Injector,
  request: RunRequest,
  events: Events,
): Promise<RunResult> {
  const { options } = cluster;
  // A mutant must be caught by its own faults alone.
  const isMixed = request.mutant === undefined && options.walDamage === undefined;
  const rare = isMixed ? new RareFaults(cluster, new Chance(options.seed ^ 0x3c6ef372)) : undefined;
  const standbyPeriods =
    isMixed || options.keepsStandbyPeriods
      ? new StandbyPeriods(cluster, new Chance(options.seed ^ 0x27d4eb2f))
      : undefined;
  const pauses = new ProgramPauses(cluster, new Chance(options.seed ^ 0x165667b1));
  const upgrading = upgrades(cluster, new Chance(options.seed ^ 0x1f83d9ab));
  const restarts = restartsUnderGrant(cluster, new Chance(options.seed ^ 0x5be0cd19));
  const losses = lostDisks(cluster, new Chance(options.seed ^ 0x9b05688c));
  const gray = grayLinks(cluster, new Chance(options.seed ^ 0x59f111f1));
  const crashing = primaryCrashes(cluster, new Chance(options.seed ^ 0xab1c5ed5));
  const damaging = damagedWal(cluster, new Chance(options.seed ^ 0x59f111f1));
  const disturbing = disturbances(cluster, new Chance(options.seed ^ 0x428a2f98));
  const pausing = machinePauses(cluster, new Chance(options.seed ^ 0x12835b01));
  const working = plannedWork(cluster, new Chance(options.seed ^ 0x243185be));
  const pageDamage = damagedPages(cluster, new Chance(options.seed ^ 0x550c7dc3));
  const restoring = restores(cluster, new Chance(options.seed ^ 0x71374491));
  const mistakes = configMistakes(cluster, new Chance(options.seed ^ 0x4a7484aa));
  const losingStandbys = lostStandbys(cluster, new Chance(options.seed ^ 0x5cb0a9dc));
  const siteFaults = options.sites && new SiteFaults(cluster, new Chance(options.seed ^ 0x923f82a4), options.sites);
  if (options.leaderHangsMsMax !== undefined) watchHangs(cluster, options.leaderHangsMsMax);
  changeLibrary(cluster);
  shareFault(cluster);
  arrangeMishap(cluster);
  raceElection(cluster);
  divergeMember(cluster);
  await advance(cluster, Math.min(options.faultyMs, request.faultyMsMax ?? Infinity), events);
  for (const faults of [
    rare,
    standbyPeriods,
    pauses,
    upgrading,
    restarts,
    losses,
    crashing,
    damaging,
    disturbing,
    restoring,
    working,
    siteFaults,
  ])
    faults?.end();
  for (const faults of [gray, pageDamage, pausing, mistakes, losingStandbys]) faults.end();
  injector.heal();
  const healedAtMs = cluster.agenda.nowMs;
  await untilHealthy(cluster, healedAtMs + options.healingMs, events);
  return resultOf(cluster, injector, { healedAtMs, events: events.count, standstills: pauses.counts });
}

function optionsFor({ seed, isSoak, mutant }: RunRequest): Options {
  const chosen = isSoak === true ? soakOptionsOf(optionsOf(seed)) : optionsOf(seed);
  if (mutant !== undefined) return mutant.options?.(chosen) ?? chosen;
  if (seed >= FIRST_SEED_WITH_ONE_FAULT) return withOneFault(chosen);
  if (seed >= FIRST_SEED_WITH_INCIDENT) return inPlaceOfStrictMode(withIncident(chosen));
  if (seed >= FIRST_SEED_WITH_BAD_MACHINE) return withRequiredStandbyAndSpare(withBadMachine(chosen));
  const placed = withGrayLinks(seed >= FIRST_SEED_WITH_SITES ? withSites(chosen) : chosen);
  // One seed of nineteen has damaged WAL instead of the other faults.
  if (seed % 19 === 12) return withDefaultLease(withDamagedWal(chosen));
  const varied = withRequiredStandby(withStrictPair(withSlowArchive(withHumanErrors(placed))));
  return withDefaultLease(withLostDisks(withRestarts(withUpgrades(withPauses(withRestores(varied))))));
}

/** In half of the seeds with an archive, a restarted standby spends a long time in its `restore_command`. */
function withSlowArchive(options: Options): Options {
  return options.seed % 4 === 2 ? { ...options, behavior: { ...options.behavior, replayMsMax: 40_000 } } : options;
}

/** In one seed of twenty, without sites. Members are often cut off, and a new primary goes on listing its predecessor. */
function withStrictPair(options: Options): Options {
  if (options.seed % 20 !== 14 || options.sites !== undefined) return options;
  const faults = new Map(options.faults).set('isolation', 8);
  return { ...options, faults, memberCount: 2, isSynchronous: true, isStrict: true };
}

/** One seed of six has mistakes in configuration files, and another one has clients with a query timeout. */
function withHumanErrors(options: Options): Options {
  if (options.seed % 6 === 2) return { ...options, cancelsWaits: true };
  return options.seed % 6 === 3 ? { ...options, configMistakesEveryMs: 2 * options.faultEveryMs } : options;
}

/** In three seeds of five. In one of those, etcd has slow elections and grants longer leases than requested. One seed of twenty tolerates pauses. */
function withDefaultLease(options: Options): Options {
  const choice = options.seed % 5;
  if (choice >= 3) return options;
  const tolerance = options.seed % 20 === 11 && { pauseToleranceMs: 3_000 };
  return { ...options, ...tolerance, isLeaseDefault: true, ...(choice === 2 && { etcdElectionTimeoutMs: 5_000 }) };
}

/** In two seeds of eight, which have neither rare faults nor periods as a standby cluster. */
function withPauses(options: Options): Options {
  const isChosen = options.seed % 8 === 0 || options.seed % 8 === 2;
  return isChosen ? { ...options, pausesEveryMs: 1.5 * options.faultEveryMs } : options;
}

/** In one seed of nine, so that upgrades coincide with every other seed-selected fault. */
function withUpgrades(options: Options): Options {
  return options.seed % 9 === 4 ? { ...options, upgradesEveryMs: options.faultEveryMs } : options;
}

/** In one seed of eleven, if failsafe mode is on. */
function withRestarts(options: Options): Options {
  const isChosen = options.seed % 11 === 7 && options.isFailsafe;
  return isChosen ? { ...options, restartsUnderGrantEveryMs: 2 * options.faultEveryMs } : options;
}

/** In one seed of seven, if synchronous mode is on. */
function withGrayLinks(options: Options): Options {
  return options.seed % 7 === 3 && options.isSynchronous ? { ...options, grayFault: 'random' } : options;
}

/** In one seed of thirteen, if synchronous mode is on. */
function withLostDisks(options: Options): Options {
  const isChosen = options.seed % 13 === 5 && options.isSynchronous;
  return isChosen ? { ...options, disksLostEveryMs: 4 * options.faultEveryMs } : options;
}

/** In one seed of seventeen. */
function withRestores(options: Options): Options {
  return options.seed % 17 === 16 ? { ...options, restoresEveryMs: 3 * options.faultEveryMs } : options;
}

/** Runs events until `untilMs` or until an invariant is violated. */
export function advance({ agenda, settler, checker }: Cluster, untilMs: number, events: Events): Promise<void> {
  return new Promise((resolve) => {
    const runUntilBusy = (): void => {
      settler.noteRest();
      while (checker.violation === undefined && agenda.step(untilMs)) {
        if (++events.count > EVENTS_MAX) checker.fail('events', 'the run exceeded its event limit');
        if (settler.isBusy()) return events.atRest(runUntilBusy);
      }
      resolve();
    };
    events.atRest(runUntilBusy);
  });
}

async function untilHealthy(cluster: Cluster, untilMs: number, events: Events): Promise<void> {
  const convergence = new Convergence(cluster);
  const seen: { problem: string | undefined } = { problem: 'not checked yet' };
  const look = (): void => {
    cluster.operator.acceptGaps();
    seen.problem = convergence.problem();
    if (seen.problem !== undefined) cluster.agenda.after(POLL_MS, look);
  };
  cluster.agenda.after(POLL_MS, look);
  while (
    seen.problem !== undefined &&
    cluster.checker.violation === undefined &&
    cluster.agenda.nowMs < untilMs - POLL_MS
  ) {
    await advance(cluster, cluster.agenda.nowMs + POLL_MS, events);
  }
  if (seen.problem !== undefined)
    cluster.checker.fail('I8', `not healthy ${cluster.options.healingMs / 1000} s after the faults: ${seen.problem}`);
}

function resultOf(
  cluster: Cluster,
  injector: Injector,
  end: {
    readonly healedAtMs: number;
    readonly events: number;
    readonly standstills: ReadonlyMap<string, number>;
  },
): RunResult {
  const { checker, ledger, options, agenda } = cluster;
  const { violation } = checker;
  const count = (kinds: readonly FaultKind[]): number =>
    kinds.reduce((sum, kind) => sum + (injector.counts.get(kind) ?? 0), 0);
  const changes = ledger.terms.filter((each, at) => at > 0 && each.name !== ledger.terms[at - 1]?.name);
  if (violation !== undefined) cluster.trace.note('BROKEN', () => violation.message);
  return {
    seed: options.seed,
    violation: violation && describe(violation, agenda.nowMs),
    faults: injector.counts,
    faultCount: count([...injector.counts.keys()]),
    oneWayCuts: count(ONE_WAY_CUTS),
    leaderChanges: changes.length,
    revocations: cluster.revocations.count,
    ...checker.tally,
    unknownOutcomes: cluster.unknownOutcomes,
    rules: cluster.rules,
    situations: cluster.situations,
    undecided: cluster.undecided,
    standstills: end.standstills,
    clockRates: cluster.members.map(({ machine }) => machine.clockRate),
    healedInMs: agenda.nowMs - end.healedAtMs,
    simulatedMs: agenda.nowMs,
    events: end.events,
    trace: cluster.trace.lines,
  };
}

function describe(
  violation: Violation,
  atMs: number,
): { readonly invariant: string; readonly text: string; readonly atMs: number } {
  return { invariant: violation.invariant, text: reportOf(violation), atMs };
}
