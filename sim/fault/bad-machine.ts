// Gives one machine of a healthy cluster up to three faults, and repairs nothing. A12 judges the other two.
import { watchRepairs } from '../check/repair-wait-check.ts';
import { SurvivalCheck } from '../check/survival-check.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import type { PgServer } from '../database/world.ts';
import type { BadMachine, Options } from '../options.ts';
import type { Chance } from '../time/chance.ts';
import { BAD_MACHINE_FAULTS, type LastingFault, MACHINE_FAULTS } from './kinds.ts';
import { ignore, type Scene, strikeForGood } from './lasting-faults.ts';
import { onceHealthy } from './shared-faults.ts';

/** The seeds from this one up to those with an incident have a bad machine. */
export const FIRST_SEED_WITH_BAD_MACHINE = 2_000_000;

const ALL_FAULTS: readonly LastingFault[] = [...MACHINE_FAULTS, ...BAD_MACHINE_FAULTS];
/** Many faults show only when PostgreSQL starts again, so the last of several is often one of these. */
const RESTARTS: readonly LastingFault[] = ['backend-crash', 'postgres-kill', 'reboot'];
const BACKLOG_BYTES = 100 * 2 ** 20;
/** The backlog and planned work begin within this time before the first fault. */
const LEAD_MS = 2_000;
/** The cluster must be healthy for this long first, so that /sync has settled. */
export const SETTLE_MS = 10_000;

interface Circumstances {
  readonly backlogMs: number;
  readonly hasWork: boolean;
  readonly lacksWal: boolean;
}

/** A synchronous cluster of three in which nothing else fails. The seed's other settings, and its slow servers, are kept. */
export function withBadMachine(options: Options, badMachine: BadMachine = {}): Options {
  return {
    ...options,
    badMachine,
    memberCount: 3,
    isSynchronous: true,
    // Strict mode with two synchronous standbys needs all three machines by definition.
    isStrict: options.isStrict && options.synchronousNodeCount === 1,
    isLeaseDefault: options.seed % 5 < 4,
    // An operator who turns it on prefers no primary to one from an older timeline.
    checksTimeline: false,
    isBootstrapAsked: false,
    upstreams: new Map(),
    brokenWatchdogs: 0,
    lossRate: 0,
    slowRate: 0,
    lostAnswerRate: 0,
    faults: new Map(),
    behavior: { ...options.behavior, jobFailureRate: 0, hookFailureRate: 0 },
  };
}

export function memberIn(cluster: Cluster, role: NonNullable<BadMachine['role']>): SimMember | undefined {
  const leader = cluster.leader();
  const voter = cluster.members.find(({ name }) => name === cluster.ledger.sync.voters[0]);
  return { primary: leader, voter, spare: cluster.members.find((each) => each !== leader && each !== voter) }[role];
}

function drawFaults(chance: Chance): readonly LastingFault[] {
  const count = chance.integer(1, 3);
  const poolAt = (at: number): readonly LastingFault[] =>
    at > 0 && at === count - 1 && chance.happens(0.4) ? RESTARTS : ALL_FAULTS;
  return Array.from({ length: count }, (_, at) => chance.pick(poolAt(at)) ?? 'machine-crash');
}

function buildBacklog(primary: PgServer, healthy: readonly SimMember[], lengthMs: number): void {
  const { agenda, trace } = primary.world;
  trace.note('FAULT', () => `the healthy standbys have WAL to replay for ${Math.round(lengthMs)} ms`);
  for (const { host } of healthy) if (host.server?.role === 'standby') host.server.slowReplay(lengthMs);
  primary.commit(BACKLOG_BYTES, ignore, ignore);
  // Recovery in place is then faster than the standbys' replay.
  agenda.after(LEAD_MS / 2, () => primary.forceCheckpoint());
}

function leaveStandbysBehind({ world, members }: Cluster, primary: PgServer): void {
  world.behavior.hasArchive = false;
  for (const { host } of members) host.server?.endReceiver('connection reset');
  primary.files.log = world.forest.append(primary.files.log, BACKLOG_BYTES);
  primary.files.walFrom = primary.files.log.lsn;
}

/** The link works again at the first fault, which finds the replicas at different positions. */
function delayFirstVoter({ agenda, ledger, network }: Cluster, delayMs: number): void {
  const [voter = ''] = ledger.sync.voters;
  agenda.after(LEAD_MS - delayMs - 2, () => network.walDelaysMs.set(voter, Infinity));
  agenda.after(LEAD_MS - 1, () => network.walDelaysMs.delete(voter));
}

function arrangeRepairCheck(cluster: Cluster, victim: SimMember, { trailsByMs, awaitsNoRepair }: BadMachine): void {
  if (trailsByMs !== undefined) delayFirstVoter(cluster, trailsByMs);
  if (awaitsNoRepair === true) watchRepairs(cluster, victim);
}

function planWork(cluster: Cluster, chance: Chance): void {
  const member = chance.pick(cluster.members);
  const work = chance.oneOf('switchover', 'switchover', 'restart', 'reinitialize');
  cluster.trace.note('OPERAT', () => (work === 'switchover' ? work : `${work} (${member?.name ?? ''})`));
  if (work === 'switchover') cluster.operator.switchover(chance);
  else if (work === 'restart') member?.agent?.askForRestart(undefined, undefined);
  else member?.agent?.askToReinitialize({ force: false, fromLeader: false });
}

function reinitializeVoter(cluster: Cluster): void {
  memberIn(cluster, 'voter')?.agent?.askToReinitialize({ force: false, fromLeader: false });
}

/** What happens to the healthy members. A given list of faults comes without anything else unless that is given too. */
function drawCircumstances({ options }: Cluster, chance: Chance, given: BadMachine, isPrimary: boolean): Circumstances {
  if (given.faults !== undefined)
    return { backlogMs: given.backlogMs ?? 0, hasWork: false, lacksWal: given.lacksWal ?? false };
  const backlogMs = chance.happens(0.35) ? chance.between(5_000, 60_000) : 0;
  const hasWork = chance.happens(0.25);
  // Strict mode would wait for a whole clone, and without standbys nothing could replace a bad primary.
  const mayLackWal = !options.isStrict && options.requiresStandby !== true && !isPrimary && backlogMs === 0 && !hasWork;
  return { backlogMs, hasWork, lacksWal: mayLackWal && chance.happens(0.15) };
}

/** Returns the time until the last fault. */
function scheduleFaults(scene: Scene, faults: readonly LastingFault[], isSpread: boolean): number {
  const { cluster, chance, victim } = scene;
  let atMs = LEAD_MS;
  for (const [at, fault] of faults.entries()) {
    if (at > 0 && isSpread) atMs += chance.between(0, chance.oneOf(0, 2_000, 30_000));
    cluster.agenda.after(atMs, () => {
      if (!victim.machine.up) return;
      cluster.trace.note('FAULT', () => `${fault} (${victim.name})`);
      strikeForGood(fault, scene);
    });
  }
  return atMs;
}

function begin(cluster: Cluster, chance: Chance, given: BadMachine, check: SurvivalCheck): void {
  const victim = memberIn(
    cluster,
    given.role ?? chance.oneOf('primary', 'primary', 'primary', 'voter', 'voter', 'spare'),
  );
  const primary = cluster.leader()?.host.server;
  if (victim === undefined || primary === undefined)
    return cluster.checker.fail('A12', 'the cluster did not stay healthy');
  const healthy = cluster.members.filter((each) => each !== victim);
  const beganAsPrimary = primary.host === victim.host;
  const { backlogMs, hasWork, lacksWal } = drawCircumstances(cluster, chance, given, beganAsPrimary);
  if (backlogMs > 0) buildBacklog(primary, healthy, backlogMs);
  if (hasWork) cluster.agenda.after(chance.between(0, 2 * LEAD_MS), () => planWork(cluster, chance));
  if (given.reinitializesVoter === true) cluster.agenda.after(LEAD_MS + 500, () => reinitializeVoter(cluster));
  if (lacksWal) leaveStandbysBehind(cluster, primary);
  arrangeRepairCheck(cluster, victim, given);
  const faults = given.faults ?? drawFaults(chance);
  const lastFaultInMs = scheduleFaults({ cluster, chance, victim }, faults, given.faults === undefined);
  const keepsPrimary = given.keepsPrimary === true;
  check.begin({ victim, healthy, faults, lastFaultInMs, backlogMs, keepsPrimary, beganAsPrimary });
}

export function breakOneMachine(cluster: Cluster, chance: Chance, given: BadMachine): SurvivalCheck {
  const check = new SurvivalCheck(cluster);
  onceHealthy(cluster, () => void cluster.agenda.after(SETTLE_MS, () => begin(cluster, chance, given, check)));
  return check;
}
