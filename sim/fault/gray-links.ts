// Links that lose or delay WAL while the agents' small messages still pass.
import { Convergence } from '../check/convergence.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import { beginFault, endFault } from '../database/disk-fault.ts';
import type { GrayFault, Options } from '../options.ts';
import { withOnlySiteLosses } from '../sites.ts';
import type { Chance } from '../time/chance.ts';
import { Recurring } from './recurring.ts';

const POLL_MS = 1_000;
const VOTERS_POLL_MS = 10;
const SETTLE_MS = 20_000;
const LASTS_MS = 45_000;
const SLOW_MS = 400;

interface Scenario {
  readonly victims: 'voter' | 'leader' | 'standbys' | 'all';
  /** How long WAL takes on the victims' links. If absent, their disks stall instead. */
  readonly delayMs?: number;
  /** The victims' agents freeze instead, while PostgreSQL goes on. */
  readonly hangsAgent?: true;
  /** After this time, an election no longer needs a victim's vote. Only checked in quorum mode. */
  readonly removedMs?: number;
  /** After this time, commits no longer wait for a victim. */
  readonly replacedMs?: number;
  readonly promotionsMax: number;
  readonly syncWritesMax?: number;
}

const SCENARIOS: Readonly<Record<GrayFault, Scenario>> = {
  'standby-loses-wal': {
    victims: 'voter',
    delayMs: Infinity,
    replacedMs: 5_000,
    removedMs: 5_000,
    promotionsMax: 0,
    syncWritesMax: 2,
  },
  'standby-agent-hangs': { victims: 'voter', hangsAgent: true, removedMs: 6_000, promotionsMax: 0, syncWritesMax: 2 },
  'standby-slow': { victims: 'voter', delayMs: SLOW_MS, replacedMs: 25_000, promotionsMax: 0, syncWritesMax: 2 },
  'all-slow': { victims: 'standbys', delayMs: SLOW_MS, promotionsMax: 0, syncWritesMax: 0 },
  'standby-disks-stall': { victims: 'standbys', promotionsMax: 0 },
  'primary-loses-wal': { victims: 'leader', delayMs: Infinity, replacedMs: 20_000, promotionsMax: 1 },
  'all-lose-wal': { victims: 'all', delayMs: Infinity, promotionsMax: 1 },
};

/** A busy synchronous cluster of three, with this fault and no other. */
export function withOnlyGrayFault(options: Options, grayFault: GrayFault): Options {
  const { sites: _, ...calm } = withOnlySiteLosses(options);
  const behavior = { ...calm.behavior, cloneMsMax: 1_000 };
  return { ...calm, behavior, grayFault, thinkMs: 60, faultyMs: 100_000 };
}

function hangAgents({ trace }: Cluster, struck: readonly SimMember[]): () => void {
  trace.note('FAULT', () => `the agent of ${struck.map(({ name }) => name).join(', ')} hangs`);
  const processes = struck.flatMap(({ agent }) => agent?.process ?? []);
  for (const process of processes) process.stop();
  return () => {
    for (const process of processes) process.continue();
  };
}

/** Returns a function that ends the fault. */
function strike(cluster: Cluster, { victims, delayMs, hangsAgent }: Scenario): () => void {
  const { members, ledger, network, agenda } = cluster;
  const leader = cluster.leader();
  const isVictim = (member: SimMember): boolean =>
    victims === 'voter'
      ? member.name === ledger.sync.voters[0]
      : victims === 'all' || (member === leader) === (victims === 'leader');
  const struck = members.filter((member) => isVictim(member));
  if (hangsAgent === true) return hangAgents(cluster, struck);
  cluster.trace.note('FAULT', () => `WAL of ${struck.map(({ name }) => name).join(', ')}: ${delayMs ?? 'disk stall'}`);
  for (const { name, host } of struck) {
    if (delayMs === undefined) beginFault(host.disk, { kind: 'stalled', sinceMs: agenda.nowMs });
    else network.walDelaysMs.set(name, delayMs);
  }
  return () => {
    network.walDelaysMs.clear();
    if (delayMs === undefined) for (const { host } of struck) endFault(host.disk);
  };
}

function waitsForVictim(cluster: Cluster): boolean {
  const leader = cluster.leader();
  const { walDelaysMs } = cluster.network;
  if (leader?.host.server?.role !== 'primary' || walDelaysMs.has(leader.name)) return true;
  const { names = [], count = 0 } = leader.host.server.sync.names ?? {};
  return names.filter((name) => !walDelaysMs.has(name)).length < count;
}

/** Where commits require a standby, a failover stays possible while one standby replaces another. */
function watchVoters(cluster: Cluster, fault: GrayFault, untilMs: number): void {
  const { agenda, checker, ledger } = cluster;
  if (ledger.sync.voters.length === 0) checker.fail('A5', `/sync lists no standby after ${fault}`);
  else if (agenda.nowMs < untilMs) agenda.after(VOTERS_POLL_MS, () => watchVoters(cluster, fault, untilMs));
}

/** Invariant A5: a half-broken member is replaced in time, and nothing else changes. */
function check(cluster: Cluster, fault: GrayFault): void {
  const { agenda, checker, ledger, options } = cluster;
  const { victims, hangsAgent, replacedMs, removedMs, promotionsMax, syncWritesMax = Infinity } = SCENARIOS[fault];
  const terms = ledger.terms.length;
  const syncWrites = ledger.syncWrites;
  const [voter = ''] = ledger.sync.voters;
  const repair = strike(cluster, SCENARIOS[fault]);
  // A named standby leaves /sync as soon as its member key expires. Without an agent, it could not have been promoted.
  const keepsVoter = victims === 'voter' && (options.isQuorum || hangsAgent !== true);
  if (keepsVoter && options.requiresStandby === true) watchVoters(cluster, fault, agenda.nowMs + SETTLE_MS);
  if (removedMs !== undefined && options.isQuorum)
    agenda.after(removedMs, () => {
      if (ledger.sync.voters.includes(voter)) checker.fail('A5', `${voter} is in /sync ${removedMs} ms after ${fault}`);
    });
  if (replacedMs !== undefined)
    agenda.after(replacedMs, () => {
      if (waitsForVictim(cluster)) checker.fail('A5', `commits still wait ${replacedMs} ms after ${fault}`);
    });
  agenda.after(LASTS_MS, () => {
    checker.tally.disturbances += 1;
    if (ledger.terms.length - terms > promotionsMax) checker.fail('A5', `too many leader changes after ${fault}`);
    if (ledger.syncWrites - syncWrites > syncWritesMax) checker.fail('A5', `/sync changed too often after ${fault}`);
    repair();
  });
}

export function grayLinks(cluster: Cluster, chance: Chance): Recurring {
  const { agenda, options } = cluster;
  const { grayFault } = options;
  const convergence = new Convergence(cluster);
  const recurring = new Recurring(cluster, chance, grayFault === 'random' ? options.faultEveryMs : POLL_MS, (next) => {
    if (grayFault === 'random') {
      const fault = chance.oneOf<GrayFault>('standby-loses-wal', 'standby-slow', 'primary-loses-wal', 'all-lose-wal');
      const repair = strike(cluster, SCENARIOS[fault]);
      agenda.after(chance.wait(LASTS_MS / 2), () => {
        repair();
        next();
      });
    } else if (grayFault === undefined || convergence.problem() !== undefined) next();
    else agenda.after(SETTLE_MS, () => recurring.isOver || check(cluster, grayFault));
  });
  if (grayFault !== undefined) recurring.begin();
  return recurring;
}
